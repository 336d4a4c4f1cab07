/** The features that a seed of the cluster simulation enables, and the member configuration for them. */
import { Scheduler } from '@etcd-ts/platform'
import {
  type SeededRandom,
  type SimPageCacheOptions,
  bootstrapMemberId,
  callFeatures,
} from '@etcd-ts/testkit'
import type { ClusterOptions } from './sim-cluster.ts'
import { troubleFeatures } from './troubles.ts'

export const allFeatures = [
  ...callFeatures,
  ...troubleFeatures,
  'watchers',
  /** Half of the KV calls go through this project's client, with its retries. */
  'client',
  /** The log is compacted so often that a lagging follower needs a snapshot. */
  'snapshots',
  /** A few dozen writes fill the quota, and members are quick to disarm the alarm and to defragment. */
  'quota',
  /** Every request counts as large, and others interleave with its steps. */
  'finestSlices',
  /** The ids of two members have the same low 16 bits, and their request counters overlap. */
  'collidingIds',
  /** The key index checks its invariants after each entry and every few milliseconds, not only at the end. */
  'indexChecks',
  /** Each fault lasts for several election timeouts. */
  'longTroubles',
  /** By the end, every request must have completed, if only by timing out. */
  'timeouts',
  /** The cluster has the version 3.4, and must apply entries as that release does. Never with `auth`. */
  'version34',
  /** Members have different limits, which change whenever they restart. */
  'differentFlags',
  /** Apply waits for the backend after every few entries. */
  'backlog',
  /** Snapshots have etcd's format, which the receiver imports. */
  'bboltSnapshots',
] as const
export type Feature =
  | (typeof allFeatures)[number]
  /** Prefixes have limits, some of which are reached. A test has to ask for it, because it rejects many of a seed's writes. */
  | 'prefixQuotas'
  /** Members get a random `--leader-rank` at each start. A test has to ask for it, because transfers need a long history. */
  | 'leaderRanks'
  /** Committed rows are not in the page cache, and are evicted again after a read or a prefetch. A test has to ask for it. */
  | 'coldRows'

/** The probability that a seed enables a feature. Default: one half. */
const CHANCES: Partial<Record<Feature, number>> = {
  finestSlices: 0.75,
  snapshots: 0.7,
  compactions: 0.7,
  quota: 0.2,
  corruptAlarms: 0.15,
  renewals: 0.7,
  collidingIds: 0.2,
  longTroubles: 0.15,
  indexChecks: 0.1,
  manyKeys: 0.05,
  timeouts: 0.1,
  backlog: 0.2,
}

const HEARTBEAT_MS = 40

export function chooseFeatures(random: SeededRandom): Feature[] {
  const chosen = allFeatures.filter((feature) => random.chance(CHANCES[feature] ?? 0.5))
  return chosen.filter((feature) => feature !== 'version34' || !chosen.includes('auth'))
}

/**
 * The duration of the fault phase, the maximum time between its events, and its number of request bursts. Most
 * histories are short and dense.
 */
export function lengthFor(
  features: ReadonlySet<Feature>,
  random: SeededRandom,
): { ms: number; paceMs: number; bursts: number } {
  if (features.has('leaderRanks')) return { ms: 20_000, paceMs: 2500, bursts: 100 }
  if (features.has('longTroubles')) return { ms: 6000, paceMs: 700, bursts: 70 }
  // Allow time for leases to expire during the faults, for consecutive membership changes, and for a disk fault to end.
  const needsTime = features.has('leases') || features.has('membership') || features.has('diskFaults')
  return { ms: needsTime ? 2000 : random.pick([600, 1000]), paceMs: 150, bursts: 35 }
}

/** The flags and ports of members for these features. */
export function optionsFor(features: ReadonlySet<Feature>, random: SeededRandom): ClusterOptions {
  const flags = [
    `--heartbeat-interval=${HEARTBEAT_MS}`,
    `--election-timeout=${HEARTBEAT_MS * random.pick([5, 10])}`,
    // The strict check requires members to be connected for longer than a simulation lasts.
    `--strict-reconfig-check=${random.chance(0.1)}`,
    '--client-cert-auth',
  ]
  if (features.has('snapshots'))
    flags.push(
      `--snapshot-count=${random.between(3, 15)}`,
      `--snapshot-catchup-entries=${random.between(1, 3)}`,
    )
  else flags.push('--snapshot-count=100000')
  if (features.has('version34')) flags.push('--cluster-version-max=3.4')
  if (features.has('quota')) flags.push(`--quota-backend-bytes=${random.between(20, 44) * 1024}`)
  if (features.has('collidingIds')) flags.push(`--initial-cluster-token=${collidingToken()}`)
  const slices = features.has('finestSlices')
    ? { sliceMs: 0, inlineRows: 0, rowsPerStep: 1 }
    : random.pick([{}, { sliceMs: 0, inlineRows: 4, rowsPerStep: 2 }])
  const flagsRandom = random.fork()
  return {
    flags,
    flagsAtStart: () => [
      ...(features.has('differentFlags') ? localFlags(flagsRandom) : []),
      ...(features.has('leaderRanks') ? [`--leader-rank=${flagsRandom.below(3)}`] : []),
    ],
    pendingBytesMax: features.has('backlog') ? 1000 : undefined,
    coldRows: features.has('coldRows') ? () => pageCacheOptions(flagsRandom) : undefined,
    ports: ({ starts }, { clock }) => ({
      scheduler: new Scheduler(clock, slices),
      spaceCheckMs: features.has('quota') ? 20 : undefined,
      firstRequestCounter: features.has('collidingIds') ? starts * 1_000_000 : undefined,
    }),
  }
}

function pageCacheOptions(random: SeededRandom): SimPageCacheOptions {
  return {
    readMs: random.pick([0.25, 1, 3]),
    evictionChance: random.pick([0.05, 0.3, 0.7]),
    isOpaque: random.chance(0.2),
  }
}

/** Flags on which members need not agree. None changes the response to a key-value request of the simulation. */
function localFlags(random: SeededRandom): string[] {
  return [
    `--max-learners=${random.between(0, 3)}`,
    `--max-request-bytes=${random.pick([1_572_864, 8_000_000])}`,
    `--bcrypt-cost=${random.between(4, 5)}`,
    `--backend-batch-interval=${random.pick([1, 20, 100])}ms`,
    `--backend-batch-limit=${random.pick([1, 10, 10_000])}`,
    `--compaction-batch-limit=${random.pick([1, 5, 1000])}`,
  ]
}

let token: string | undefined

/** A cluster token that gives the ids of the first two members the same low 16 bits. */
function collidingToken(): string {
  const lastBits = (name: string, tried: string): bigint =>
    bootstrapMemberId([`http://${name}:2380`], tried) & 0xffffn
  for (let i = 0; token === undefined; i++)
    if (lastBits('m1', `${i}`) === lastBits('m2', `${i}`)) token = `${i}`
  return token
}
