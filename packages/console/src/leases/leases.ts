/** Leases, and who holds and waits for locks and leaderships: those are keys that end with the lease of their owner. */
import { type Entry, prefix } from '@etcd-ts/client/web'
import { Polled } from '../parts/polled.ts'
import { ask } from '../session/session.ts'
import { contestNames } from './contest-names.ts'

export interface HeldLease {
  readonly id: bigint
  /** Seconds until it ends unless it is renewed. */
  readonly left: number
  /** Seconds that each renewal gives it. */
  readonly granted: number
  readonly keys: readonly string[]
}

/** A lock, or an election. */
export interface Contest {
  readonly name: string
  /** In the order in which they came: the first one has it. */
  readonly contenders: readonly Entry[]
}

export interface Leases {
  /** Of all leases. */
  readonly count: number
  /** Some of them, the one that ends first in front. */
  readonly leases: readonly HeldLease[]
  readonly contests: readonly Contest[]
}

const SHOWN_MAX = 100
/** A member tells of one lease at a time. With more than these, each reading asks for those that were not read for the longest. */
const READ_MAX = 100
const LIMITS = { timeoutMs: 10_000 }

const PERIOD_MS = 2_000

export const leases = new Polled(readLeases, PERIOD_MS)

interface KnownLease extends HeldLease {
  /** Time of the page at which it ends unless it is renewed. */
  readonly endsMs: number
}

/** All leases that have been read and still exist, the newest reading last. */
let known: ReadonlyMap<bigint, KnownLease> = new Map()

async function readLeases(): Promise<Leases> {
  const ids = await ask(async (_, { core }) => (await core.lease.list(LIMITS)).leases.map(({ ID }) => ID))
  const living = new Set(ids)
  const isOver = ({ endsMs }: KnownLease): boolean => endsMs <= performance.now()
  const before = [...known.values()].filter(({ id }) => living.has(id))
  const next = [
    ...ids.filter((id) => !known.has(id)),
    // It must have been renewed.
    ...before.filter(isOver).map(({ id }) => id),
    ...before.filter((lease) => !isOver(lease)).map(({ id }) => id),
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
  const lease = await ask((etcd) => etcd.timeToLive(id))
  return lease && { id, ...lease, endsMs: performance.now() + lease.left * 1000 }
}

async function readContest(name: string): Promise<Contest> {
  const entries = await ask((etcd) => etcd.list(prefix(`${name}/`)).all())
  const contenders = entries.filter(({ key, lease }) => key === `${name}/${lease.toString(16)}`)
  return { name, contenders: contenders.toSorted((a, b) => a.created - b.created) }
}
