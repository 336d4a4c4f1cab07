/** How the cluster is, read again and again while somebody looks at the page. */
import { signal } from '@preact/signals'
import type { Etcd, Member, Status } from '@etcd-ts/client/web'
import { type Connection, ownMember } from '../session/connection.ts'
import { ask } from '../session/session.ts'
import { type ClusterFacts, idText } from './health.ts'
import { connectedPeers, type Metrics, parseMetrics, ratesBetween } from './metrics.ts'
import { readStatuses } from './statuses.ts'

export interface Cluster {
  readonly facts: ClusterFacts
  /** Calls a second that the answering member has; undefined at first. */
  readonly rates: { readonly reads: number; readonly writes: number } | undefined
  readonly keys: number | undefined
  /** What authentication of the v3 API means for the v2 API; undefined while it is off, or if nothing is amiss. */
  readonly v2: 'closed' | 'unprotected' | undefined
}

/** Undefined until a member has answered. */
export const cluster = signal<Cluster | undefined>(undefined)
/** Why the newest reading has failed; undefined while members answer. */
export const clusterFailure = signal<unknown>(undefined)

const V2_STATES = ['closed', 'unprotected'] as const

const PERIOD_MS = 3_000
/** Until the second reading, which gives the rates. */
const FIRST_PERIOD_MS = 1_000
const LIMITS = { timeoutMs: 2_500 }

/** Reads it now and from then on. */
export async function followCluster(): Promise<void> {
  for (let pauseMs = FIRST_PERIOD_MS; ; pauseMs = PERIOD_MS) {
    if (!document.hidden) await readCluster()
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}

/** Reads it now: after something has changed it. */
export async function readCluster(): Promise<void> {
  try {
    cluster.value = await ask(readNow)
    clusterFailure.value = undefined
  } catch (error) {
    clusterFailure.value = error
  }
}

/** What a member has counted until when. */
let last: { readonly endpoint: string; readonly metrics: Metrics; readonly atMs: number } | undefined

async function readNow(etcd: Etcd, { core }: Connection): Promise<Cluster> {
  const { endpoint, status } = await readStatus(
    etcd,
    last ? [last.endpoint, ...core.endpoints] : core.endpoints,
  )
  const [members, alarms, metrics] = await Promise.all([
    readMembers(etcd),
    // Asking for alarms writes to the log, and the status says whether there are any.
    status.errors.length > 0 ? etcd.maintenance.alarms(LIMITS).catch(() => []) : [],
    readMetrics(endpoint),
  ])
  // From now on the page finds another member when this one ends.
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
  const isAway = ({ id }: Member): boolean => peers.get(idText(id)) === false
  const statuses = new Map([[status.memberId, status]])
  const facts = { status, statuses, members, alarms, peers, quotaBytes }
  const v2 = V2_STATES.find((state) => metrics.has(`etcd_ts_v2_api_state{state="${state}"}`))
  const known = { facts, rates, v2, keys: metrics.get('etcd_debugging_mvcc_keys_total') }
  // The other members may take a while to answer.
  cluster.value ??= known
  return { ...known, facts: { ...facts, statuses: await readStatuses(etcd, members ?? [], status, isAway) } }
}

/** Asks members in turn until one answers. */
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

/** Without a leader nobody can say who the members are now: those that were known remain. */
async function readMembers(etcd: Etcd): Promise<readonly Member[] | undefined> {
  try {
    const members = await etcd.members.list(LIMITS)
    return members.toSorted((a, b) => a.name.localeCompare(b.name))
  } catch {
    return cluster.peek()?.facts.members
  }
}

/** Nothing where a proxy keeps them back. Where a busy member takes too long, what it had counted before. */
async function readMetrics(endpoint: string): Promise<Metrics> {
  try {
    const url = `${endpoint.replace(/\/$/, '')}/metrics`
    const answer = await fetch(url, { signal: AbortSignal.timeout(LIMITS.timeoutMs) })
    return parseMetrics(answer.ok ? await answer.text() : '')
  } catch {
    return last?.endpoint === endpoint ? last.metrics : new Map()
  }
}
