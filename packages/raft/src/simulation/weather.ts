import type { MemberOptions } from './sim-member.ts'
import type { NetworkOptions } from './sim-network.ts'
import type { SimRandom } from './sim-random.ts'

/** How often each thing happens, in percent of the rounds or opportunities. */
export interface Weather {
  readonly crash: number
  /** All members at once. */
  readonly blackout: number
  readonly restart: number
  readonly partition: number
  readonly heal: number
  readonly standstill: number
  /** The disk of one member stalls or fills up, for longer than an election. */
  readonly diskFault: number
  /** A clock gets another speed, or jumps ahead. */
  readonly skew: number
  /** A leader transfers its leadership. Stepping down, campaigns and reluctance are in proportion. */
  readonly transfer: number
  readonly confChange: number
  readonly propose: number
  readonly read: number
  readonly snapshot: number
  readonly disk: number
  readonly apply: number
}

const fair: Weather = {
  crash: 1.5,
  blackout: 0.1,
  restart: 4,
  partition: 1,
  heal: 3,
  standstill: 1,
  diskFault: 0.5,
  skew: 1,
  transfer: 4,
  confChange: 3,
  propose: 40,
  read: 15,
  snapshot: 4,
  disk: 60,
  apply: 60,
}

/** Members reuse read contexts after a restart, and paused leaders do not know that they are deposed. */
const readers: Weather = {
  ...fair,
  crash: 4,
  restart: 40,
  standstill: 3,
  read: 60,
  confChange: 0.5,
  partition: 2,
}

/** Partitions last long enough for a new leader to commit while the old one still serves reads. */
const splitReaders: Weather = {
  ...readers,
  crash: 0,
  blackout: 0,
  standstill: 0,
  diskFault: 0,
  transfer: 0,
  heal: 0,
  partition: 2,
}

/** One disk is far behind the others while the membership changes. */
const laggingDisks: Weather = {
  ...fair,
  diskFault: 2,
  confChange: 25,
  crash: 0.5,
  restart: 20,
  transfer: 1,
  disk: 90,
  apply: 90,
}

const weathers: readonly Weather[] = [
  fair,
  fair,
  // Leaders change before they can commit.
  { ...fair, crash: 6, restart: 15, partition: 5, heal: 10, transfer: 8, confChange: 1 },
  // Storage and apply lag far behind.
  { ...fair, disk: 8, apply: 8, transfer: 8 },
  // Always in the middle of a membership change.
  { ...fair, confChange: 15, crash: 3, restart: 12, apply: 20 },
  laggingDisks,
  // Repeated power loss on all members.
  { ...fair, blackout: 2, restart: 20, disk: 30 },
  // Members that were down for a while need a snapshot.
  { ...fair, snapshot: 25, crash: 3, partition: 3, propose: 80 },
  readers,
]

/**
 * - `reads`: read contexts are reused, and every heartbeat response is duplicated.
 * - `minorities`: followers read at a leader that is cut off with them, on a network that elects the next one quickly.
 * - `disks`: single disks stall or fill up, on a network that commits several membership changes in that time.
 */
export type Focus = 'reads' | 'minorities' | 'disks'

export function chooseWeather(random: SimRandom, focus: Focus | undefined): Weather {
  const weather = random.pick(weathers)
  if (focus === 'minorities') return splitReaders
  if (focus === 'disks') return laggingDisks
  return focus === 'reads' ? readers : weather
}

export function chooseFounders(random: SimRandom, focus: Focus | undefined): bigint[] {
  if (focus === 'minorities' || focus === 'disks')
    return [1n, 2n, 3n, 4n, 5n].slice(0, random.pick([3, 5, 5]))
  return [1n, 2n, 3n, 4n, 5n, 6n, 7n].slice(0, random.pick([1, 2, 3, 3, 3, 4, 5, 5, 7]))
}

export function chooseMemberOptions(random: SimRandom, seed: number): MemberOptions {
  return {
    electionTicks: random.pick([4, 10, 10]),
    preVote: random.chance(60),
    limits: {
      messageBytes: random.pick([1, 60, 300, Infinity]),
      inflightMessages: random.pick([1, 3, 256]),
      inflightBytes: random.pick([100, Infinity, Infinity]),
      catchUpBytes: random.pick([0, 2000, Infinity]),
      unappliedBytes: random.pick([200, Infinity]),
      // Not drawn, so that it does not shift the other choices of a seed.
      changeOverrun: seed % 4 === 0 ? seed % 3 : undefined,
    },
  }
}

export function chooseNetwork(random: SimRandom, focus: Focus | undefined): NetworkOptions {
  if (focus === 'minorities' || focus === 'disks')
    return { lossPercent: 0, duplicatePercent: 5, delayMax: 1, stragglerPercent: 1, echoPercent: 0 }
  return {
    lossPercent: random.pick([0, 2, 10, 30]),
    duplicatePercent: random.pick([0, 2, 20, 50]),
    delayMax: random.pick([1, 3, 8]),
    stragglerPercent: random.pick([0, 5]),
    echoPercent: Math.max(random.pick([0, 100]), focus === 'reads' ? 100 : 0),
  }
}

export const calm: NetworkOptions = {
  lossPercent: 0,
  duplicatePercent: 0,
  delayMax: 1,
  stragglerPercent: 0,
  echoPercent: 0,
}
