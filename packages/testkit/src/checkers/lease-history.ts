import { isDeepStrictEqual } from 'node:util'
import type { StoreEvent, StoreRevision } from './revision-order.ts'
import { HistoryError } from './history-error.ts'
import type { WatchAnswer } from './watch-history.ts'

/** A request for one lease. Times are in milliseconds on a single monotonic clock. */
export interface LeaseCall {
  readonly kind: 'grant' | 'renew' | 'revoke'
  readonly leaseId: bigint
  readonly calledMs: number
  /** When the response arrived, or the caller gave up. */
  readonly endedMs: number
  /**
   * The TTL in seconds that a grant or renewal returned; 0 if the lease does not exist or has just been revoked.
   * Undefined if there was no response, in which case the call may have taken effect.
   */
  readonly ttl: number | undefined
  /** The store revision in the response header. */
  readonly revision: number
}

/** The changes of one revision, in the order in which a watcher on one member received them. */
export interface SeenRevision extends StoreRevision {
  readonly seenMs: number
}

/** Groups the responses to a watcher of all keys by revision. */
export function seenRevisions(answers: readonly WatchAnswer[]): SeenRevision[] {
  const seen: SeenRevision[] = []
  let events: StoreEvent[] = []
  for (const answer of answers) {
    for (const { kind, kv } of answer.events) {
      if (seen.at(-1)?.revision !== kv.modRevision) {
        events = []
        seen.push({ revision: kv.modRevision, seenMs: answer.receivedMs, events })
      }
      events.push(kind === 'put' ? { kind, kv } : { kind, key: kv.key })
    }
  }
  return seen
}

export interface LeaseCheckOptions {
  /**
   * The revisions that each member's watcher received. All must cover the first put with a lease, and end at the same
   * revision.
   */
  readonly seen: ReadonlyMap<string, readonly SeenRevision[]>
  /** The times of leader changes, each of which restarts the TTL of every lease. */
  readonly leaderChangesMs?: readonly number[]
  /** How long a lease may outlive its TTL. */
  readonly lateMsMax: number
  /** When the watchers stopped. */
  readonly endMs: number
}

export interface LeaseReport {
  readonly expired: number
  readonly revoked: number
  readonly alive: number
  /** The shortest and longest time by which a lease outlived its TTL; NaN if none expired. */
  readonly lateMsLeast: number
  readonly lateMsMost: number
}

interface LeaseEnd {
  readonly revision: number
  /** When a watcher first saw the deletion. */
  readonly seenMs: number
}

interface Ends {
  readonly ended: ReadonlyMap<bigint, LeaseEnd>
  /** The leases that have keys after the last revision. */
  readonly alive: ReadonlySet<bigint>
}

/**
 * Checks the lease guarantees, for histories in which a leased key is deleted only by the expiry or revocation of its
 * lease:
 * - A lease expires no earlier than one TTL after its last grant or renewal was sent, and not much later than one TTL
 *   after the response or the last leader change.
 * - Expiry or revocation deletes exactly the lease's keys, in one revision and in key order, and the watchers on all
 *   members see the same events. No later put uses the lease.
 * - A renewal must not succeed if it started after a watcher or client learned that the lease was gone, or if its
 *   response has reached the revision of the deletion.
 *
 * @throws HistoryError
 */
export function checkLeases(calls: readonly LeaseCall[], options: LeaseCheckOptions): LeaseReport {
  const { ended, alive } = endsOf(options.seen)
  const byLease = new Map<bigint, LeaseCall[]>()
  for (const call of calls) {
    const list = byLease.get(call.leaseId)
    if (list === undefined) byLease.set(call.leaseId, [call])
    else list.push(call)
  }
  for (const leaseId of [...ended.keys(), ...alive]) {
    if (!byLease.has(leaseId)) fail(leaseId, 'was granted to nobody')
  }
  let [expired, revoked, leastMs, mostMs] = [0, 0, Infinity, -Infinity]
  for (const [leaseId, own] of byLease) {
    const end = ended.get(leaseId)
    checkAnswers(leaseId, own, end)
    if (alive.has(leaseId)) {
      if (own.some(({ ttl }) => ttl === 0)) fail(leaseId, 'is gone, and its keys are there')
      if (options.endMs > latestEndMs(own, options)) fail(leaseId, 'has not ended')
    }
    if (end === undefined) continue
    if (own.some(({ kind, calledMs }) => kind === 'revoke' && calledMs <= end.seenMs)) {
      revoked += 1
      continue
    }
    expired += 1
    const lateMs = end.seenMs - promisedMs(own)
    if (lateMs < 0) fail(leaseId, `ended ${-lateMs} ms before its time`)
    const tooLateMs = end.seenMs - latestEndMs(own, options, end)
    if (tooLateMs > 0) fail(leaseId, `ended ${tooLateMs} ms later than it had to`)
    leastMs = Math.min(leastMs, lateMs)
    mostMs = Math.max(mostMs, lateMs)
  }
  return { expired, revoked, alive: alive.size, lateMsLeast: leastMs, lateMsMost: mostMs }
}

/** The expiries and revocations of leases, on which all members must agree. */
function endsOf(seen: LeaseCheckOptions['seen']): Ends {
  const ended = new Map<bigint, LeaseEnd>()
  let first: { member: string; revisions: readonly StoreRevision[]; alive: ReadonlySet<bigint> } | undefined
  for (const [member, watched] of seen) {
    const own = new Map<bigint, LeaseEnd>()
    const alive = replay(watched, own)
    const revisions = watched.map(({ revision, events }) => ({ revision, events }))
    first ??= { member, revisions, alive }
    if (!isDeepStrictEqual(revisions, first.revisions)) {
      throw new HistoryError(`${member} and ${first.member} tell different events`)
    }
    for (const [leaseId, end] of own) {
      const other = ended.get(leaseId)
      if (other === undefined || end.seenMs < other.seenMs) ended.set(leaseId, end)
    }
  }
  return { ended, alive: first?.alive ?? new Set() }
}

/** Adds the expiries and revocations that one watcher saw to `ended`. @returns the leases that still have keys */
function replay(watched: readonly SeenRevision[], ended: Map<bigint, LeaseEnd>): Set<bigint> {
  const leaseOf = new Map<string, bigint>()
  const keysOf = new Map<bigint, Set<string>>()
  const detach = (key: string): void => {
    const leaseId = leaseOf.get(key)
    if (leaseId === undefined) return
    leaseOf.delete(key)
    const keys = keysOf.get(leaseId)
    keys?.delete(key)
    if (keys?.size === 0) keysOf.delete(leaseId)
  }
  for (const { revision, events, seenMs } of watched) {
    const doomed = events.flatMap((event) => (event.kind === 'delete' ? (leaseOf.get(event.key) ?? []) : []))
    const leaseId = doomed[0]
    if (leaseId !== undefined) {
      const keys = [...(keysOf.get(leaseId) ?? [])].sort()
      const deleted = events.map((event) => (event.kind === 'delete' ? event.key : undefined))
      if (!isDeepStrictEqual(deleted, keys)) {
        fail(leaseId, `had the keys ${keys.join(' ')}, and revision ${revision} deleted ${deleted.join(' ')}`)
      }
      ended.set(leaseId, { revision, seenMs })
    }
    for (const event of events) {
      const key = event.kind === 'put' ? event.kv.key : event.key
      detach(key)
      if (event.kind === 'delete' || event.kv.lease === 0n) continue
      const { lease } = event.kv
      if (ended.has(lease)) fail(lease, `got the key ${key} at revision ${revision}, after its end`)
      leaseOf.set(key, lease)
      keysOf.set(lease, (keysOf.get(lease) ?? new Set()).add(key))
    }
  }
  return new Set(keysOf.keys())
}

function checkAnswers(leaseId: bigint, calls: readonly LeaseCall[], end: LeaseEnd | undefined): void {
  const toldMs = Math.min(...calls.map(({ ttl, endedMs }) => (ttl === 0 ? endedMs : Infinity)))
  for (const { kind, ttl, calledMs, endedMs, revision } of calls) {
    if (kind !== 'renew' || ttl === undefined) continue
    if (ttl === 0) {
      const before = calls.filter((other) => other.endedMs < calledMs)
      const isRevoked = calls.some((other) => other.kind === 'revoke' && other.calledMs <= endedMs)
      if (!isRevoked && endedMs < promisedMs(before)) fail(leaseId, 'was said to be gone before its time')
      continue
    }
    if (calledMs > toldMs) fail(leaseId, 'was renewed after it had been said to be gone')
    if (end === undefined) continue
    if (calledMs > end.seenMs) fail(leaseId, 'was renewed after its end had been seen')
    if (revision >= end.revision) {
      fail(leaseId, `was renewed at revision ${revision}, and had ended at ${end.revision}`)
    }
  }
}

/** The time until which the lease is guaranteed to exist. */
function promisedMs(calls: readonly LeaseCall[]): number {
  return Math.max(...calls.map(({ calledMs, ttl = 0 }) => (ttl === 0 ? 0 : calledMs + ttl * 1000)))
}

/** The latest time at which the lease may expire, counting every renewal that may have taken effect before `end`. */
function latestEndMs(
  calls: readonly LeaseCall[],
  { leaderChangesMs = [], lateMsMax }: LeaseCheckOptions,
  end?: LeaseEnd,
): number {
  const ttl = Math.max(...calls.map((call) => call.ttl ?? 0))
  const renewed = calls
    .filter((call) => call.kind !== 'revoke' && call.ttl !== 0)
    .map(({ endedMs }) => endedMs)
  const changes = leaderChangesMs.filter((changeMs) => end === undefined || changeMs < end.seenMs)
  return Math.max(...renewed, ...changes) + ttl * 1000 + lateMsMax
}

function fail(leaseId: bigint, what: string): never {
  throw new HistoryError(`lease ${BigInt.asUintN(64, leaseId).toString(16)} ${what}`)
}
