/**
 * Checks whether a concurrent history is linearizable: whether some total order of its operations respects real time
 * and explains every response.
 *
 * The search visits responses in time order, and keeps every configuration that is consistent with those so far. A
 * configuration is the object's state and the set of pending operations that have taken effect. This is Wing and
 * Gong's algorithm (1993) with Lowe's memoization and just-in-time linearization ("Testing for linearizability",
 * 2017): an operation is linearized only when a response requires it. An operation with an unknown outcome stays
 * pending forever, and takes effect at most once. If two configurations differ only in such operations, the one that
 * has used a subset of the other's dominates it.
 */

/** An operation on an object. Times may have any unit; operations whose intervals touch are concurrent. */
export interface TimedOperation<Input, Output> {
  readonly input: Input
  /** Undefined if the outcome is unknown: the operation may take effect at any later time, or never. */
  readonly output: Output | undefined
  readonly begun: number
  /** Ignored if there is no output. */
  readonly ended: number
}

/** The sequential specification of an object. States are immutable: a step returns a new one. */
export interface Specification<State, Input, Output> {
  readonly initial: State
  /**
   * Applies an operation to `state`, and returns the next state.
   *
   * @param output undefined matches any response
   * @returns undefined if the operation cannot return `output` in this state
   */
  step(state: State, input: Input, output: Output | undefined): State | undefined
  /** Whether an operation with this response is read-only in every state. */
  isPure(input: Input, output: Output | undefined): boolean
  /** Two states have the same key if and only if they are equal. */
  keyOf(state: State): string
  /** Also identifies inputs: two with the same text must have the same effect. */
  describe(input: Input, output: Output | undefined): string
}

export interface SearchOptions {
  /** The search gives up after this many steps. Default: 5,000,000. */
  readonly stepsMax?: number
}

/**
 * A minimal counterexample: a non-linearizable part of a history that is linearizable without any one of its
 * responses.
 */
export interface Violation<Input, Output> {
  /** The first operation whose response cannot be explained by the operations invoked before it returned. */
  readonly culprit: TimedOperation<Input, Output>
  /**
   * The operations whose responses contradict each other, regardless of all earlier and later responses. They are in
   * invocation order, and include the culprit.
   */
  readonly window: readonly TimedOperation<Input, Output>[]
  /** The states that the object may have been in before the culprit returned. */
  readonly states: readonly string[]
  /** A human-readable description of the violation. */
  readonly text: string
}

export type Verdict<Input, Output> =
  | { readonly kind: 'linearizable' }
  | { readonly kind: 'violation'; readonly violation: Violation<Input, Output> }
  /** The search gave up, so the result is inconclusive. */
  | { readonly kind: 'untested' }

/** Searches for a linearization of the history of one object. */
export function checkLinearizable<State, Input, Output>(
  specification: Specification<State, Input, Output>,
  operations: readonly TimedOperation<Input, Output>[],
  options: SearchOptions = {},
): Verdict<Input, Output> {
  const stepsMax = options.stepsMax ?? 5_000_000
  const result = new Search(specification, operations, stepsMax).run()
  if (result.kind !== 'stuck') return { kind: result.kind }
  const { culprit } = result
  // Shrink the counterexample. Drop what was invoked after the culprit returned, then discard responses while the
  // rest stays non-linearizable: first the oldest in bulk, then one by one.
  const before = operations.filter(({ begun }) => begun <= culprit.ended)
  const answered = before
    .filter((o) => o !== culprit && o.output !== undefined && o.ended <= culprit.ended)
    .toSorted((a, b) => a.ended - b.ended)
  const staysStuck = (forgotten: readonly TimedOperation<Input, Output>[]): boolean =>
    new Search(specification, before, stepsMax, new Set(forgotten)).run().kind === 'stuck'
  let [count, countMax] = [0, answered.length]
  while (count < countMax) {
    const middle = (count + countMax + 1) >> 1
    if (staysStuck(answered.slice(0, middle))) count = middle
    else countMax = middle - 1
  }
  const forgotten = answered.slice(0, count)
  const needed = answered.slice(count)
  if (needed.length <= SIFTED_MAX) {
    for (let i = needed.length - 1; i >= 0; i--) {
      const operation = needed[i]
      if (operation === undefined || !staysStuck([...forgotten, operation])) continue
      forgotten.push(operation)
      needed.splice(i, 1)
    }
  }
  const window = [...needed, culprit].toSorted((a, b) => a.begun - b.begun)
  const text = explain(specification, before, { culprit, window, states: result.states })
  return { kind: 'violation', violation: { culprit, window, states: result.states, text } }
}

type SearchResult<Input, Output> =
  | { readonly kind: 'linearizable' }
  | { readonly kind: 'untested' }
  | {
      readonly kind: 'stuck'
      readonly culprit: TimedOperation<Input, Output>
      readonly states: readonly string[]
    }

interface Configuration<State> {
  readonly state: State
  readonly key: string
  /** A bit set, by slot, of the pending operations that have taken effect. */
  readonly done: number
  /** A bit set of the operations with an unknown outcome that have taken effect. */
  readonly used: bigint
}

interface InProgress<Input, Output> {
  readonly operation: TimedOperation<Input, Output>
  readonly output: Output | undefined
  readonly isPure: boolean
  readonly slotBit: number
}

interface Unanswered<Input> {
  readonly input: Input
  readonly bit: bigint
  /** Earlier operations with the same effect, any of which can substitute for this one. */
  readonly alike: bigint
}

/** The maximum number of responses that shrinking tries to discard one by one. */
const SIFTED_MAX = 100

/** The number of bits that bitwise operators on a number can hold, without the sign. */
const SLOTS = 31

class Search<State, Input, Output> {
  readonly #specification: Specification<State, Input, Output>
  readonly #moments: { readonly at: number; readonly ends: boolean; readonly index: number }[] = []
  readonly #operations: readonly TimedOperation<Input, Output>[]
  readonly #forgotten: ReadonlySet<TimedOperation<Input, Output>>
  readonly #inProgress = new Map<number, InProgress<Input, Output>>()
  readonly #unanswered: Unanswered<Input>[] = []
  #slotsTaken = 0
  #stepsLeft: number
  #configurations: Configuration<State>[]

  /** @param forgotten operations that took effect, but whose responses are ignored */
  constructor(
    specification: Specification<State, Input, Output>,
    operations: readonly TimedOperation<Input, Output>[],
    stepsMax: number,
    forgotten: ReadonlySet<TimedOperation<Input, Output>> = new Set(),
  ) {
    this.#specification = specification
    this.#operations = operations
    this.#stepsLeft = stepsMax
    this.#forgotten = forgotten
    const state = specification.initial
    this.#configurations = [{ state, key: specification.keyOf(state), done: 0, used: 0n }]
    operations.forEach((operation, index) => {
      this.#moments.push({ at: operation.begun, ends: false, index })
      if (operation.output !== undefined) this.#moments.push({ at: operation.ended, ends: true, index })
    })
    // At equal times, invocations sort first, so that operations whose intervals touch are concurrent.
    this.#moments.sort((a, b) => a.at - b.at || Number(a.ends) - Number(b.ends))
  }

  run(): SearchResult<Input, Output> {
    for (const { ends, index } of this.#moments) {
      const operation = this.#operations[index]
      if (operation === undefined) continue
      if (!ends) {
        this.#begin(operation, index)
        continue
      }
      const current = this.#inProgress.get(index)
      if (current === undefined) continue
      const next = this.#through(current)
      if (next === undefined) return { kind: 'untested' }
      if (next.length === 0) {
        return { kind: 'stuck', culprit: operation, states: this.#reachable() }
      }
      this.#configurations = next
      this.#inProgress.delete(index)
      this.#slotsTaken &= ~current.slotBit
    }
    return { kind: 'linearizable' }
  }

  #begin(operation: TimedOperation<Input, Output>, index: number): void {
    const { input, output } = operation
    if (output === undefined) {
      if (this.#specification.isPure(input, undefined)) return
      const text = this.#specification.describe(input, undefined)
      let alike = 0n
      for (const other of this.#unanswered) {
        if (this.#specification.describe(other.input, undefined) === text) alike |= other.bit
      }
      this.#unanswered.push({ input, bit: 1n << BigInt(this.#unanswered.length), alike })
      return
    }
    const known = this.#forgotten.has(operation) ? undefined : output
    const isPure = this.#specification.isPure(input, known)
    if (isPure && known === undefined) return
    let slotBit = 1
    while ((this.#slotsTaken & slotBit) !== 0) slotBit <<= 1
    if (slotBit >>> 0 >= 2 ** SLOTS) throw new RangeError(`more than ${SLOTS} operations at a time`)
    this.#slotsTaken |= slotBit
    this.#inProgress.set(index, { operation, output: known, isPure, slotBit })
  }

  /** All configurations in which `target` has taken effect; undefined if the step limit is exceeded. */
  #through(target: InProgress<Input, Output>): Configuration<State>[] | undefined {
    const found = new Antichains<State>()
    const visited = new Antichains<State>()
    const queue: Configuration<State>[] = []
    const visit = (configuration: Configuration<State>): void => {
      const next = this.#withReads(configuration)
      if ((next.done & target.slotBit) !== 0) found.add({ ...next, done: next.done & ~target.slotBit })
      else if (visited.add(next)) queue.push(next)
    }
    for (const configuration of this.#configurations) visit(configuration)
    for (let from = queue.pop(); from !== undefined; from = queue.pop()) {
      if (--this.#stepsLeft < 0) return undefined
      this.#expand(from, visit)
    }
    return found.all()
  }

  /** Eagerly linearizes the read-only operations that match this state. That never rules out a linearization. */
  #withReads(from: Configuration<State>): Configuration<State> {
    let { done } = from
    for (const { operation, output, isPure, slotBit } of this.#inProgress.values()) {
      if (!isPure || (done & slotBit) !== 0) continue
      if (this.#specification.step(from.state, operation.input, output) !== undefined) done |= slotBit
    }
    return done === from.done ? from : { ...from, done }
  }

  #expand(from: Configuration<State>, visit: (next: Configuration<State>) => void): void {
    for (const { operation, output, isPure, slotBit } of this.#inProgress.values()) {
      if (isPure || (from.done & slotBit) !== 0) continue
      const state = this.#specification.step(from.state, operation.input, output)
      if (state === undefined) continue
      visit({ state, key: this.#specification.keyOf(state), done: from.done | slotBit, used: from.used })
    }
    for (const { input, bit, alike } of this.#unanswered) {
      if ((from.used & bit) !== 0n || (alike & ~from.used) !== 0n) continue
      const state = this.#specification.step(from.state, input, undefined)
      if (state === undefined) continue
      const key = this.#specification.keyOf(state)
      if (key !== from.key) visit({ state, key, done: from.done, used: from.used | bit })
    }
  }

  /** All states that are reachable through the operations invoked so far. */
  #reachable(): string[] {
    const visited = new Antichains<State>()
    const queue = [...this.#configurations]
    const keys = new Set<string>()
    for (let from = queue.pop(); from !== undefined && keys.size < 20; from = queue.pop()) {
      keys.add(from.key)
      this.#expand(from, (next) => {
        if (visited.add(next)) queue.push(next)
      })
    }
    return [...keys]
  }
}

/** A set of configurations in which none dominates another. */
class Antichains<State> {
  readonly #byKey = new Map<string, Configuration<State>[]>()

  /** @returns false if an existing configuration dominates this one */
  add(configuration: Configuration<State>): boolean {
    const key = `${configuration.done} ${configuration.key}`
    const others = this.#byKey.get(key)
    if (others === undefined) {
      this.#byKey.set(key, [configuration])
      return true
    }
    const { used } = configuration
    if (others.some((other) => (other.used & ~used) === 0n)) return false
    const kept = others.filter((other) => (used & ~other.used) !== 0n)
    kept.push(configuration)
    this.#byKey.set(key, kept)
    return true
  }

  all(): Configuration<State>[] {
    return [...this.#byKey.values()].flat()
  }
}

/** The number of operations before the window that a violation's text includes. */
const CONTEXT = 6

function explain<State, Input, Output>(
  specification: Specification<State, Input, Output>,
  before: readonly TimedOperation<Input, Output>[],
  { culprit, window, states }: Omit<Violation<Input, Output>, 'text'>,
): string {
  const line = (o: TimedOperation<Input, Output>): string => {
    const end = o.output === undefined ? '?' : String(o.ended)
    return `  [${o.begun}, ${end}] ${specification.describe(o.input, o.output)}`
  }
  const from = Math.min(...window.map(({ begun }) => begun))
  const context = before
    .filter((o) => !window.includes(o) && !specification.isPure(o.input, o.output))
    .toSorted((a, b) => a.begun - b.begun)
  const earlier = context.filter((o) => o.output !== undefined && o.ended < from).slice(-CONTEXT)
  const beside = context.filter((o) => o.output !== undefined && o.ended >= from)
  const open = context.filter((o) => o.output === undefined).slice(-CONTEXT)
  return [
    `${specification.describe(culprit.input, culprit.output)} cannot be explained: until it ended the state can only have been ${states.join(' or ')}`,
    'these cannot all be true:',
    ...window.map(line),
    ...(earlier.length > 0 ? ['the last changes before them:', ...earlier.map(line)] : []),
    ...(beside.length > 0 ? ['changes at the same time:', ...beside.map(line)] : []),
    ...(open.length > 0 ? ['changes that may have happened at any time:', ...open.map(line)] : []),
  ].join('\n')
}
