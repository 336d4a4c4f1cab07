import { EtcdError } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'

/** Numbers the changes that programs attempt, and compares what they were told with what was applied. */
export class Ledger {
  /** A change whose call has not returned counts as `unknown`. */
  readonly #outcomes: ('acknowledged' | 'failed' | 'unknown')[] = []

  get acknowledged(): number[] {
    return this.#outcomes.flatMap((outcome, id) => (outcome === 'acknowledged' ? id : []))
  }

  async attempt(change: (id: number) => Promise<unknown>): Promise<void> {
    const id = this.#outcomes.push('unknown') - 1
    try {
      await change(id)
      this.#outcomes[id] = 'acknowledged'
    } catch (error) {
      if (error instanceof EtcdError) this.#outcomes[id] = error.outcome
      throw error
    }
  }

  /** @throws HistoryError if a change was lost, applied twice, or applied although it failed */
  check(applied: readonly number[]): void {
    for (const [id, outcome] of this.#outcomes.entries()) {
      const times = applied.filter((each) => each === id).length
      const isRight = outcome === 'unknown' ? times <= 1 : times === (outcome === 'failed' ? 0 : 1)
      if (!isRight) throw new HistoryError(`change ${id} (${outcome}) was applied ${times} times`)
    }
  }
}
