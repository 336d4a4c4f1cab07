import type { SeededRandom } from '@etcd-ts/testkit'

/** The conditions for some steps. The numbers are probabilities. */
export interface Phase {
  readonly loss: number
  /** That a lost message arrives much later instead. */
  readonly delay: number
  readonly duplication: number
  readonly reordering: number
  /** That a member's effects are taken right after an input. */
  readonly promptness: number
  readonly slowDisks: readonly bigint[]
  readonly slowMachines: readonly bigint[]
  isCut(from: bigint, to: bigint): boolean
}

export const calm: Phase = {
  loss: 0,
  delay: 0,
  duplication: 0,
  reordering: 0,
  promptness: 0.9,
  slowDisks: [],
  slowMachines: [],
  isCut: () => false,
}

export function stormy(random: SeededRandom, ids: readonly bigint[], leaders: readonly bigint[]): Phase {
  const some = (): bigint[] => (random.chance(0.5) ? [] : ids.filter(() => random.chance(0.35)))
  // Logs diverge behind a leader that is cut off.
  const apart = random.chance(0.4) ? leaders.slice(0, 1) : some()
  const [isDeaf, isMute] = random.pick([
    [true, true],
    [true, true],
    [true, false],
    [false, true],
  ] as const)
  return {
    loss: random.pick([0, 0, 0.05, 0.3]),
    delay: random.pick([0, 0.2, 1]),
    duplication: random.pick([0, 0.05, 0.2]),
    reordering: random.pick([0, 0.1, 1]),
    promptness: random.pick([1, 0.8, 0.3]),
    slowDisks: some(),
    slowMachines: some(),
    isCut: (from, to) =>
      apart.includes(from) !== apart.includes(to) && (apart.includes(to) ? isDeaf : isMute),
  }
}
