/** Polls the state of the cluster while the page is visible, with the checks of `etcdctl doctor`. */
import { signal } from '@preact/signals'
import { type CallOptions, type Client, diagnose, type Etcd } from '@etcd-ts/client/web'
import type { Diagnosis, FetchPage, Finding } from '@etcd-ts/client/web'
import { route } from '../route/location.ts'
import { type Connection, ownMember } from '../session/connection.ts'
import { needsUser, request, session } from '../session/session.ts'
import { words } from '../words/words.ts'
import { withHashes } from './hashes.ts'
import { type MemberView, idText, memberViewsOf } from './member-views.ts'
import { isAtAlias, isWorthAsking, noteReach, skipRejecting } from './reach.ts'

export interface Cluster {
  readonly members: readonly MemberView[]
  /** What is wrong, the most severe first. */
  readonly findings: readonly Finding[]
  /** Whether all members serve, and their hashes matched when they were last compared. */
  readonly isComplete: boolean
  /** How v3 authentication affects the v2 API. Empty if it does not, or if that is unknown. */
  readonly v2: string
}

/** Undefined until a member has responded. */
export const cluster = signal<Cluster | undefined>(undefined)
export const clusterFailure = signal<unknown>(undefined)
/** The name of the member that served the page, and the ID of its cluster. Empty until that member has responded. */
export const ownName = signal('')
export const ownCluster = signal('')

const PERIOD_MS = 3_000
/** On the storage page, the user is waiting for the effect of a step. */
const GUIDED_PERIOD_MS = 1_000
const LIMITS = { timeoutMs: 2_500 }
/** A rejection takes one round trip. A silent member is left to the diagnosis. */
const REJECTION_MS = 500

export async function pollCluster(): Promise<void> {
  for (;;) {
    if (!document.hidden) await readCluster()
    const periodMs = route.peek().page === 'space' ? GUIDED_PERIOD_MS : PERIOD_MS
    await new Promise((resolve) => setTimeout(resolve, periodMs))
  }
}

/** The number of reads that have begun, and that of the one on screen. */
const rounds = { begun: 0, shown: 0 }

/** Polls immediately. Call it after an action that changes the cluster. */
export async function readCluster(): Promise<void> {
  const round = ++rounds.begun
  const [next, failure] = await request(readNow).then(
    (now) => [now, undefined] as const,
    (error: unknown) => [cluster.peek(), error] as const,
  )
  // Confirming a fault takes seconds, so a later read can end first.
  if (round < rounds.shown) return
  rounds.shown = round
  cluster.value = next
  clusterFailure.value = failure
}

/** The member that served the page. It is asked at the page's URL, which may be that of a reverse proxy. */
let ownId: bigint | undefined

async function readNow(etcd: Etcd, { core }: Connection): Promise<Cluster> {
  ownId ??= await etcd.maintenance.status(ownMember, LIMITS).then(
    ({ memberId }) => memberId,
    () => undefined, // the diagnosis meets the same failure, and may get around it
  )
  const known = cluster.peek()?.members ?? (ownId === undefined ? [] : await listMembers(core))
  if (isAtAlias(known.flatMap(({ clientUrls }) => clientUrls))) {
    const unseen = known.filter(({ id, facts }) => id !== ownId && !facts)
    await skipRejecting(
      unseen.flatMap(({ clientUrls }) => clientUrls),
      REJECTION_MS,
    )
  }
  const examine = (comparesHashes: boolean): Promise<Diagnosis> =>
    diagnose(core, {
      comparesHashes,
      ...LIMITS,
      endpointsOf: ({ ID, clientURLs }) => (ID === ownId ? [] : clientURLs.filter(isWorthAsking)),
      fetchPage: fetchMetrics,
    })
  const diagnosis = await examine(false)
  const members = memberViewsOf(diagnosis)
  const report = members.find(({ facts }) => facts?.report)?.facts?.report
  const errors = diagnosis.failures.map(({ error }) => error)
  const denial = report ? undefined : errors.find(needsUser)
  if (denial !== undefined) throw denial
  if (!members.some(({ facts }) => facts)) throw errors[0] ?? new Error('no member responded')
  noteReach(diagnosis)
  const own = members.find(({ id, endpoint }) => id === ownId || endpoint === ownMember)
  if (own?.facts?.clusterId !== undefined) {
    ownName.value = own.label
    ownCluster.value = words.clusterWithId(idText(own.facts.clusterId))
  }
  // With the members known, the client can fail over if this one goes down.
  const others = members.flatMap(({ endpoint, clientUrls }) => {
    return endpoint ?? clientUrls.filter((url) => core.endpoints.includes(url))
  })
  if (diagnosis.isListed) core.setEndpoints([...new Set([ownMember, ...others])])
  return { members, ...(await withHashes(diagnosis, () => examine(true))), v2: report?.v2State ?? '' }
}

/** Needs no quorum. Empty after a failure, which the diagnosis reports. */
function listMembers(core: Client): Promise<Pick<MemberView, 'id' | 'clientUrls' | 'facts'>[]> {
  return core.diagnostics.report(ownMember, LIMITS).then(
    ({ members }) =>
      members.map(({ ID, clientURLs }) => ({ id: ID, clientUrls: clientURLs, facts: undefined })),
    () => [],
  )
}

/** Members of etcd tell their quota only in their metrics. Their other pages are too costly to probe on each poll. */
const fetchMetrics: FetchPage = async (endpoint, { path, timeoutMs }) => {
  if (path !== '/metrics' && path !== '/readyz/phase') throw new Error(`the console does not read ${path}`)
  const url = `${endpoint.replace(/\/$/, '')}${path}`
  const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) })
  return { status: response.status, text: await response.text() }
}

/** Asks each member of etcd-ts that the browser reaches. @returns the responses by member ID, without the failures */
export async function askMembers<Response>(
  ask: (client: Client, endpoint: string, options: CallOptions) => Promise<Response>,
): Promise<ReadonlyMap<bigint, Response>> {
  const asked = (cluster.peek()?.members ?? []).filter(({ facts }) => facts?.report)
  const results = await Promise.allSettled(
    asked.map(async ({ id, endpoint }) => [id, await ask(session.peek().core, endpoint!, LIMITS)] as const),
  )
  return new Map(results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])))
}
