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
 * @param weightOf an instance whose weight is not a finite, positive number is left out. If all are, they take turns
 */
export function weighted<Value>(weightOf: (value: Value) => number): Picker<Value> {
  // On each pick, every instance earns its weight in credits, and the chosen one pays the total.
  let credits = new Map<string, number>()
  const evenly = roundRobin<Value>()
  return (entries) => {
    // Weights come from other processes, and a single NaN would stay in the credits for ever.
    const weighed = entries
      .map((entry) => ({ entry, weight: weightOf(entry.value) }))
      .filter(({ weight }) => Number.isFinite(weight) && weight > 0)
    if (weighed.length === 0) return evenly(entries)
    const total = weighed.reduce((sum, { weight }) => sum + weight, 0)
    credits = new Map(weighed.map(({ entry: { key }, weight }) => [key, (credits.get(key) ?? 0) + weight]))
    const { entry } = greatest(weighed, ({ entry }) => credits.get(entry.key)!)
    credits.set(entry.key, credits.get(entry.key)! - total)
    return entry
  }
}

/** Picks the instance with the lowest self-reported load. A load that is not a number counts as the highest. */
export function leastLoaded<Value>(loadOf: (value: Value) => number): Picker<Value> {
  return (entries) =>
    greatest(entries, ({ value }) => {
      const spare = -loadOf(value)
      return Number.isNaN(spare) ? -Infinity : spare
    })
}

function greatest<Item>(items: readonly Item[], valueOf: (item: Item) => number): Item {
  return items.reduce((best, item) => (valueOf(item) > valueOf(best) ? item : best))
}
