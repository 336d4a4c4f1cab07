import type { Condition } from './condition.ts'

/** All that the APIs and the peer endpoints know of `self-healing/`. They read its state, and never make it act. */
export interface SelfHealingState {
  readonly condition: Condition
  /** Calls `listener` when `condition.is` has changed. @returns a function that unsubscribes */
  onChange(listener: () => void): () => void
  /** Set while the member serves with a corrupt row. `leaving`: it may be about to stop for its repair. */
  readonly repairState: 'corrupt' | 'leaving' | undefined
  /** Whether the NOSPACE alarm of that member will end without an operator, once all members are up and have room. */
  willDisarm(memberId: bigint): boolean
  /** What the member tells its peers about itself, as JSON. */
  peerReport(): string
}
