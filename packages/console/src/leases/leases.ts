/** Polls the leases, and derives the locks and elections from the keys attached to them. */
import { type LeaseHolder, leaseHolders, prefix } from '@etcd-ts/client/web'
import { live } from '../feed/live.ts'
import { Polled } from '../parts/polled.ts'
import { request } from '../session/session.ts'
import { type Contender, contendersOf, contestNames } from './contests.ts'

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
  /** In the order of their places. */
  readonly contenders: readonly Contender[]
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

const CLIENTS_PERIOD_MS = 3_000

/** The clients that last granted or renewed the leases on the page. Members tell only root. */
export const clients = new Polled(readClients, CLIENTS_PERIOD_MS)

/** The leases on the page, those of contenders first. */
let shownIds: readonly bigint[] = []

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
  const result = {
    count: ids.length,
    leases: all
      .toSorted((a, b) => a.endsMs - b.endsMs)
      .slice(0, SHOWN_MAX)
      .map((lease) => ({ ...lease, left: Math.max(0, Math.round((lease.endsMs - nowMs) / 1000)) })),
    contests: contests.filter(({ contenders }) => contenders.length > 0),
  }
  const contending = contests.flatMap(({ contenders }) => contenders.map(({ lease }) => lease))
  shownIds = [...new Set([...contending, ...result.leases.map(({ id }) => id)])]
  return result
}

async function readClients(): Promise<ReadonlyMap<bigint, LeaseHolder>> {
  if (shownIds.length === 0 || live.peek()?.access.isRoot !== true) return new Map()
  const holders = await request((_, { core }) =>
    leaseHolders(core, core.endpoints, shownIds, { timeoutMs: CLIENTS_PERIOD_MS }),
  )
  // An unreachable member reports no clients, and rows that lost that line would move the rows below them.
  const earlier = [...(clients.value ?? [])].filter(([id]) => shownIds.includes(id))
  return new Map([...earlier, ...holders])
}

async function readLease(id: bigint): Promise<KnownLease | undefined> {
  const lease = await request((etcd) => etcd.timeToLive(id))
  return lease && { id, ...lease, endsMs: performance.now() + lease.left * 1000 }
}

async function readContest(name: string): Promise<Contest> {
  const entries = await request((etcd) => etcd.list(prefix(`${name}/`)).all())
  return { name, contenders: contendersOf(name, entries) }
}
