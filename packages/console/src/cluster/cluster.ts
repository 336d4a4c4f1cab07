/** Polls the state of the cluster while the page is visible. */
import { signal } from '@preact/signals'
import type { Etcd, Member, Status } from '@etcd-ts/client/web'
import { type Connection, ownMember } from '../session/connection.ts'
import { request } from '../session/session.ts'
import { type ClusterFacts, idText } from './health.ts'
import { connectedPeers, type Metrics, parseMetrics, ratesBetween } from './metrics.ts'
import { readStatuses } from './statuses.ts'

export interface Cluster {
  readonly facts: ClusterFacts
  /** Requests per second on the connected member. Undefined until there are two samples. */
  readonly rates: { readonly reads: number; readonly writes: number } | undefined
  readonly keys: number | undefined
  /** How v3 authentication affects the v2 API. Undefined if authentication is disabled or no warning is needed. */
  readonly v2: 'closed' | 'unprotected' | undefined
}

/** Undefined until a member has responded. */
export const cluster = signal<Cluster | undefined>(undefined)
export const clusterFailure = signal<unknown>(undefined)

const V2_STATES = ['closed', 'unprotected'] as const

const PERIOD_MS = 3_000
/** The second poll comes sooner, because the rates need two samples. */
const FIRST_PERIOD_MS = 1_000
const LIMITS = { timeoutMs: 2_500 }

export async function pollCluster(): Promise<void> {
  for (let pauseMs = FIRST_PERIOD_MS; ; pauseMs = PERIOD_MS) {
    if (!document.hidden) await readCluster()
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}

/** Polls immediately. Call it after an action that changes the cluster. */
export async function readCluster(): Promise<void> {
  try {
    cluster.value = await request(readNow)
    clusterFailure.value = undefined
  } catch (error) {
    clusterFailure.value = error
  }
}

/** The previous metrics sample. */
let last: { readonly endpoint: string; readonly metrics: Metrics; readonly atMs: number } | undefined

async function readNow(etcd: Etcd, { core }: Connection): Promise<Cluster> {
  const { endpoint, status } = await readStatus(
    etcd,
    last ? [last.endpoint, ...core.endpoints] : core.endpoints,
  )
  const [members, alarms, metrics] = await Promise.all([
    readMembers(etcd),
    // Listing alarms goes through the Raft log, so do it only if the status reports errors.
    status.errors.length > 0 ? etcd.maintenance.alarms(LIMITS).catch(() => []) : [],
    readMetrics(endpoint),
  ])
  // With the members known, the client can fail over if this one goes down.
  const others = members?.flatMap(({ id, clientUrls }) => (id === status.memberId ? [] : clientUrls)) ?? []
  if (endpoint === ownMember) core.useEndpoints([ownMember, ...others])
  let rates = cluster.peek()?.rates
  if (metrics !== last?.metrics) {
    const now = { endpoint, metrics, atMs: performance.now() }
    rates = last?.endpoint === endpoint ? ratesBetween(last, now) : undefined
    last = now
  }
  const quotaBytes = metrics.get('etcd_server_quota_backend_bytes') || undefined
  const peers = connectedPeers(metrics)
  const isDown = ({ id }: Member): boolean => peers.get(idText(id)) === false
  const statuses = new Map([[status.memberId, status]])
  const facts = { status, statuses, members, alarms, peers, quotaBytes }
  const v2 = V2_STATES.find((state) => metrics.has(`etcd_ts_v2_api_state{state="${state}"}`))
  const known = { facts, rates, v2, keys: metrics.get('etcd_debugging_mvcc_keys_total') }
  // Render the first result now, because the other members may be slow to respond.
  cluster.value ??= known
  return { ...known, facts: { ...facts, statuses: await readStatuses(etcd, members ?? [], status, isDown) } }
}

/** Returns the status of the first endpoint that responds. */
async function readStatus(
  etcd: Etcd,
  endpoints: readonly string[],
): Promise<{ readonly endpoint: string; readonly status: Status }> {
  let failure: unknown
  for (const endpoint of endpoints) {
    try {
      return { endpoint, status: await etcd.maintenance.status(endpoint, LIMITS) }
    } catch (error) {
      failure ??= error
    }
  }
  throw failure
}

/** Falls back to the last known list, because the request fails without a leader. */
async function readMembers(etcd: Etcd): Promise<readonly Member[] | undefined> {
  try {
    const members = await etcd.members.list(LIMITS)
    return members.toSorted((a, b) => a.name.localeCompare(b.name))
  } catch {
    return cluster.peek()?.facts.members
  }
}

/** Empty if a proxy blocks `/metrics`. If the request fails or times out, returns the previous sample. */
async function readMetrics(endpoint: string): Promise<Metrics> {
  try {
    const url = `${endpoint.replace(/\/$/, '')}/metrics`
    const response = await fetch(url, { signal: AbortSignal.timeout(LIMITS.timeoutMs) })
    return parseMetrics(response.ok ? await response.text() : '')
  } catch {
    return last?.endpoint === endpoint ? last.metrics : new Map()
  }
}
