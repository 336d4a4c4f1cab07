import type { SeededRandom } from '@etcd-ts/testkit'
import type { Coverage } from './coverage.ts'
import type { Cores } from './pair.ts'
import type { Phase } from './phase.ts'

/** What the members and the network of a seed share. */
export interface World {
  readonly step: number
  readonly phase: Phase
  readonly cores: Cores
  readonly coverage: Coverage
  readonly random: SeededRandom
}
