/** Polls the leases, and derives the locks and elections from the keys attached to them. */
import { type Entry, prefix } from '@etcd-ts/client/web'
import { Polled } from '../parts/polled.ts'
import { request } from '../session/session.ts'
import { contestNames } from './contests.ts'

export interface HeldLease {
  readonly id: bigint
  /** The remaining TTL in seconds. */
  readonly left: number
  /** The granted TTL in seconds. */
  readonly granted: number
  readonly keys: readonly string[]
}

/** A lock or an election. */
export interface Contest {
  readonly name: string
  /** Sorted by create revision. The first one is the holder or leader. */
  readonly contenders: readonly Entry[]
}

export interface Leases {
  readonly count: number
  /** Up to `SHOWN_MAX` leases, those closest to expiry first. */
  readonly leases: readonly HeldLease[]
  readonly contests: readonly Contest[]
}

const SHOWN_MAX = 100
/** Each lease costs one request. A poll reads at most this many: new leases first, then the stalest ones. */
const READ_MAX = 100
const LIMITS = { timeoutMs: 10_000 }

const PERIOD_MS = 2_000

export const leases = new Polled(readLeases, PERIOD_MS)

interface KnownLease extends HeldLease {
  /** When the lease expires unless it is renewed, on the clock of `performance.now()`. */
  readonly endsMs: number
}

/** The leases that have been read and still exist, least recently read first. */
let known: ReadonlyMap<bigint, KnownLease> = new Map()

async function readLeases(): Promise<Leases> {
  const ids = await request(async (_, { core }) => (await core.lease.list(LIMITS)).leases.map(({ ID }) => ID))
  const living = new Set(ids)
  const isPastExpiry = ({ endsMs }: KnownLease): boolean => endsMs <= performance.now()
  const before = [...known.values()].filter(({ id }) => living.has(id))
  const next = [
    ...ids.filter((id) => !known.has(id)),
    // These still exist after their known expiry, so they have been renewed.
    ...before.filter(isPastExpiry).map(({ id }) => id),
    ...before.filter((lease) => !isPastExpiry(lease)).map(({ id }) => id),
  ].slice(0, READ_MAX)
  const read = await Promise.all(next.map(readLease))
  const asked = new Set(next)
  const all = [...before.filter(({ id }) => !asked.has(id)), ...read.filter((lease) => lease !== undefined)]
  known = new Map(all.map((lease) => [lease.id, lease]))
  const contests = await Promise.all(contestNames(all).map(readContest))
  const nowMs = performance.now()
  return {
    count: ids.length,
    leases: all
      .toSorted((a, b) => a.endsMs - b.endsMs)
      .slice(0, SHOWN_MAX)
      .map((lease) => ({ ...lease, left: Math.max(0, Math.round((lease.endsMs - nowMs) / 1000)) })),
    contests: contests.filter(({ contenders }) => contenders.length > 0),
  }
}

async function readLease(id: bigint): Promise<KnownLease | undefined> {
  const lease = await request((etcd) => etcd.timeToLive(id))
  return lease && { id, ...lease, endsMs: performance.now() + lease.left * 1000 }
}

async function readContest(name: string): Promise<Contest> {
  const entries = await request((etcd) => etcd.list(prefix(`${name}/`)).all())
  const contenders = entries.filter(({ key, lease }) => key === `${name}/${lease.toString(16)}`)
  return { name, contenders: contenders.toSorted((a, b) => a.created - b.created) }
}
