import type { Entry } from './entry.ts'
import { withToJson } from './to-json.ts'
import type { Change } from './watch.ts'

/**
 * The changes that one consumer of a live map has yet to read. Only the latest change of each key is kept, so a slow
 * consumer costs one entry for each key that has changed, including deleted keys.
 */
export class ChangeReader<Value> {
  readonly #changes = new Map<string, Change<Value>>()
  #wake: () => void = () => undefined

  /** @param previous the map's entry before the change */
  add(change: Change<Value>, previous: Entry<Value> | undefined): void {
    const unseen = this.#changes.get(change.key)
    // `previous` must be the state that the consumer saw last.
    const before = unseen === undefined ? previous : unseen.previous
    this.#changes.delete(change.key)
    this.#changes.set(change.key, before === undefined ? change : { ...change, previous: before })
    this.#wake()
  }

  /** Returns and clears the pending changes. */
  take(): Change<Value>[] {
    const changes = Array.from(this.#changes.values(), (change) => withToJson(change))
    this.#changes.clear()
    return changes
  }

  /** Resolves on the next `add` or `wake`. */
  changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }

  wake(): void {
    this.#wake()
  }
}
