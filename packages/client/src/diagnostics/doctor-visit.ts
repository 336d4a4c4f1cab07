/** Asks one endpoint for its facts, by the best means that work. */
import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import { sleep } from '../core/clock.ts'
import type { TransportClient } from '../core/transport-client.ts'
import { factsOfMetrics, factsOfReport, factsOfStatus } from './member-facts.ts'
import type { HttpPage, MemberFacts, RoundTrip } from './member-facts.ts'

/** Sends a GET, or a POST if there is a `body`, to a member's client URL, without a token or password. */
export type FetchPage = (
  endpoint: string,
  request: { readonly path: string; readonly body?: string; readonly timeoutMs: number },
) => Promise<HttpPage>

export interface Visitor {
  readonly client: TransportClient
  readonly timeoutMs: number
  readonly fetchPage: FetchPage | undefined
}

export interface Visit {
  /** Undefined if nothing responded. */
  readonly facts: MemberFacts | undefined
  /** Why the gRPC calls failed. */
  readonly error: Error | undefined
  /** See `Diagnosis.notReady`. */
  readonly phase: string | undefined
  /** Monotonic time at which the facts arrived. */
  readonly atMs: number
}

/** How long to wait for a report before asking for the metrics too, so that the two timeouts do not add up. */
const METRICS_DELAY_MS = 250

export function wallMs(): number {
  // oxlint-disable-next-line no-restricted-globals -- compared with the members' clocks and with certificates
  return Date.now()
}

async function timed<Result>(request: () => Promise<Result>): Promise<[Result, RoundTrip]> {
  const sentMs = wallMs()
  return [await request(), { sentMs, receivedMs: wallMs() }]
}

export function isTimeout(error: unknown): boolean {
  return error instanceof ApiError && error.reason === 'contextDeadlineExceeded'
}

/**
 * The metrics stand in for a report with etcd, and when logging in fails, as it does without a quorum.
 *
 * @param knownError skips the gRPC calls, which would fail with it again
 */
export async function visit(visitor: Visitor, endpoint: string, knownError?: Error): Promise<Visit> {
  const { clock } = visitor.client
  const called = knownError ? Promise.resolve(knownError) : call(visitor, endpoint)
  const waiting = new AbortController()
  const early = await Promise.race([called, sleep(clock, METRICS_DELAY_MS, waiting.signal)])
  waiting.abort()
  const hasReport = typeof early === 'object' && 'report' in early
  const [page, trip] = await timed(async () =>
    hasReport ? undefined : pageOf(visitor, endpoint, '/metrics'),
  )
  const metrics = page && factsOfMetrics(page, trip)
  const metricsAtMs = clock.monotonicMs()
  const result = await called
  if (result instanceof Error) {
    const phase = page?.text.includes('\netcd_ts_') ? await readPhase(visitor, endpoint) : undefined
    // In the other phases, the metrics describe no state that the member serves.
    const facts = phase === undefined || /^(stranded|stalled)/.test(phase) ? metrics : undefined
    return { facts, error: result, phase, atMs: metricsAtMs }
  }
  const atMs = clock.monotonicMs()
  const phase = result.report ? await readPhase(visitor, endpoint) : undefined
  // Behind a proxy, the two may come from different members.
  const facts = result.report === undefined && metrics?.id === result.id ? { ...metrics, ...result } : result
  return { facts, error: undefined, phase, atMs }
}

async function call({ client, timeoutMs }: Visitor, endpoint: string): Promise<MemberFacts | Error> {
  try {
    return factsOfReport(...(await timed(() => client.diagnostics.report(endpoint, { timeoutMs }))))
  } catch (error) {
    // etcd's own errors, such as a rejected password, would recur.
    if (error instanceof ApiError) return error
    return client.maintenance.status(endpoint, { timeoutMs }).then(factsOfStatus, (failure: Error) => failure)
  }
}

async function readPhase(visitor: Visitor, endpoint: string): Promise<string | undefined> {
  const page = await pageOf(visitor, endpoint, '/readyz/phase')
  return /^\[-\]phase failed: (.+)/.exec(page?.text ?? '')?.[1]
}

async function pageOf(
  { fetchPage, timeoutMs }: Visitor,
  endpoint: string,
  path: string,
  body?: string,
): Promise<HttpPage | undefined> {
  // The checks that needed the page are reported as skipped.
  return fetchPage?.(endpoint, { path, timeoutMs, ...(body && { body }) }).catch(() => undefined)
}

/** Tries both APIs of a member of etcd anonymously, with reads of a key that need not exist. */
export async function isV2Open(visitor: Visitor, endpoint: string): Promise<boolean | undefined> {
  const v2 = await pageOf(visitor, endpoint, '/v2/keys/health')
  if (v2 === undefined) return undefined
  const KEY_NOT_FOUND = '"errorCode":100,'
  if (v2.status !== 200 && !v2.text.includes(KEY_NOT_FOUND)) return false
  const read = JSON.stringify({ key: btoa('health'), serializable: true, count_only: true })
  const v3 = await pageOf(visitor, endpoint, '/v3/kv/range', read)
  if (v3?.status === 200) return false
  // With authentication, the gateway also rejects a client certificate that names a user.
  return /user name is empty|CommonName/.test(v3?.text ?? '') ? true : undefined
}

/** The member list of the cluster at `endpoint`, which needs no quorum. That endpoint is only the fallback, since a learner rejects the call. */
export function listMembers(
  { client, timeoutMs }: Visitor,
  endpoint: string,
  { clusterId }: MemberFacts,
): Promise<etcdserverpb.Member[] | Error> {
  return client.cluster
    .memberList({}, { timeoutMs })
    .then((list) =>
      clusterId === undefined || list.header?.clusterId === clusterId
        ? list
        : client.diagnostics.members(endpoint, { timeoutMs }),
    )
    .then(
      ({ members }) => members,
      (error: Error) => error,
    )
}
