export type Labels = Readonly<Record<string, string>>

interface Child {
  readonly labels: Labels
  value: number
}

/** Clients can choose label values, so combinations beyond `CHILDREN_MAX` are counted under this value. */
const OTHER = 'other'
const CHILDREN_MAX = 256
const VALUE_LENGTH_MAX = 128

/** A counter or gauge with labels and bounded cardinality. */
export class LabelledValues {
  readonly #names: readonly string[]
  readonly #children = new Map<string, Child>()

  constructor(names: readonly string[]) {
    this.#names = names
  }

  add(amount: number, ...values: readonly string[]): void {
    this.child(...values).value += amount
  }

  set(value: number, ...values: readonly string[]): void {
    this.child(...values).value = value
  }

  samples(): readonly { readonly labels: Labels; readonly value: number }[] {
    return [...this.#children.values()]
  }

  /** Returns the series for these label values. Callers may cache it and update `value` directly. */
  child(...given: readonly string[]): Child {
    const values = given.map((value) => value.slice(0, VALUE_LENGTH_MAX))
    const key = values.join('\0')
    let child = this.#children.get(key)
    if (child === undefined) {
      if (this.#children.size >= CHILDREN_MAX && values.some((value) => value !== OTHER)) {
        return this.child(...values.map(() => OTHER))
      }
      child = {
        labels: Object.fromEntries(this.#names.map((name, index) => [name, values[index] ?? ''])),
        value: 0,
      }
      this.#children.set(key, child)
    }
    return child
  }
}
