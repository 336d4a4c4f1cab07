/** Load-balancing strategies for `Services.discover`. */
import type { Entry } from '../etcd/entry.ts'

/** Picks one instance from a non-empty list. */
export type Picker<Value> = (entries: readonly Entry<Value>[]) => Entry<Value>

/** Picks instances round-robin. */
export function roundRobin<Value>(): Picker<Value> {
  let picks = 0
  return (entries) => entries[picks++ % entries.length]!
}

/**
 * Picks instances in proportion to their weights, evenly interleaved (smooth weighted round-robin).
 *
 * @param weightOf must return a positive number
 */
export function weighted<Value>(weightOf: (value: Value) => number): Picker<Value> {
  // On each pick, every instance earns its weight in credits, and the chosen one pays the total.
  let credits = new Map<string, number>()
  return (entries) => {
    const total = entries.reduce((sum, { value }) => sum + weightOf(value), 0)
    credits = new Map(
      entries.map(({ key, value }) => [key, (credits.get(key) ?? 0) + weightOf(value)] as const),
    )
    const chosen = greatest(entries, ({ key }) => credits.get(key)!)
    credits.set(chosen.key, credits.get(chosen.key)! - total)
    return chosen
  }
}

/** Picks the instance with the lowest self-reported load. */
export function leastLoaded<Value>(loadOf: (value: Value) => number): Picker<Value> {
  return (entries) => greatest(entries, ({ value }) => -loadOf(value))
}

function greatest<Item>(items: readonly Item[], valueOf: (item: Item) => number): Item {
  return items.reduce((best, item) => (valueOf(item) > valueOf(best) ? item : best))
}
