import type {
  Calls,
  Core,
  Effects,
  Entry,
  LogCalls,
  Message,
  NewCore,
  Options,
  SavedState,
  Write,
} from './core.ts'
import { copy, describe, difference } from './values.ts'

export type Cores = readonly [previous: NewCore, current: NewCore]
export type State = ReturnType<typeof stateOf>
type Outcome<T> = { result: T; state: State }

const HISTORY_LINES = 25
export const BOTH_THROW = 'both throw'

/** Ends a seed. Seeds with the same `kind` probably have the same cause. */
export class Stop extends Error {
  readonly kind: string
  readonly step: number

  constructor(kind: string, step: number, lines: readonly string[]) {
    super([kind, ...lines].join('\n'))
    this.kind = kind
    this.step = step
  }
}

/** One process of a member: two cores that get the same inputs. Every method throws `Stop` unless they agree. */
export class Pair {
  state!: State
  readonly #options: Options
  readonly #clock: { readonly step: number }
  readonly #cores: Core[] = []
  readonly #history: { step: number; name: string; args: unknown[]; result: unknown; state: State }[] = []

  constructor(cores: Cores, options: Options, saved: SavedState, clock: { readonly step: number }) {
    this.#options = options
    this.#clock = clock
    this.#compare('start', [saved], (side) => void (this.#cores[side] = cores[side](options, copy(saved))))
  }

  call<Name extends keyof Calls>(name: Name, ...args: Parameters<Calls[Name]>): ReturnType<Calls[Name]> {
    return this.#compare(name, args, (side) =>
      Reflect.apply(this.#cores[side]![name], this.#cores[side], copy(args)),
    )
  }

  callLog<Name extends keyof LogCalls>(name: Name, ...args: Parameters<LogCalls[Name]>): void {
    this.#compare(`log.${name}`, args, (side) => {
      const { log } = this.#cores[side]!
      return Reflect.apply(log[name], log, args)
    })
  }

  setReluctant(isReluctant: boolean): void {
    this.#compare('isReluctant', [isReluctant], (side) => void (this.#cores[side]!.isReluctant = isReluctant))
  }

  drain(): ReturnType<typeof drain> {
    return this.#compare('takeEffects', [], (side) => drain(this.#cores[side]!))
  }

  #compare<T>(name: string, args: unknown[], run: (side: 0 | 1) => T): T {
    let expected: Outcome<T> | undefined
    let actual: typeof expected
    try {
      expected = { result: run(0), state: stateOf(this.#cores[0]!) }
    } catch {
      // Its reason is no part of the interface.
    }
    try {
      actual = { result: run(1), state: stateOf(this.#cores[1]!) }
    } catch (error) {
      const kind = expected === undefined ? BOTH_THROW : 'only the current core throws'
      const stack = String((error as Error).stack).split('\n', 5)
      this.#stop(`${kind}: ${stack[0]!.replaceAll(/\d+/g, 'N')}`, name, args, expected, undefined, stack)
    }
    if (expected === undefined)
      this.#stop(`${name}: only the previous core throws`, name, args, expected, actual)
    const path = difference(expected, actual)
    if (path !== undefined) {
      const input = name === 'receive' ? `receive ${describe(args[0]).split(' ')[0]}` : name
      this.#stop(`${input}: ${path.slice(1)}`, name, args, expected, actual)
    }
    const { result, state } = expected
    this.state = state
    this.#history.push({ step: this.#clock.step, name, args, result, state })
    return result
  }

  #stop(
    kind: string,
    name: string,
    args: unknown[],
    expected: Outcome<unknown> | undefined,
    actual: Outcome<unknown> | undefined,
    stack: string[] = [],
  ): never {
    const lines = this.#history.flatMap(({ step, name, args, result, state }, at) => {
      const before = this.#history[at - 1]?.state
      const changes = (Object.keys(state) as (keyof State)[])
        .filter((key) => difference(before?.[key], state[key]) !== undefined)
        .map((key) => ` ${key}=${describe(state[key])}`)
      const output = result === undefined ? '' : ` -> ${describe(result)}`
      if (output === ' -> {}') return []
      return `  ${step} ${describeCall(name, args)}${output}${changes.length > 0 ? ' |' : ''}${changes.join('')}`
    })
    throw new Stop(kind, this.#clock.step, [
      `member ${describe({ ...this.#options, random: undefined })}`,
      ...lines.slice(-HISTORY_LINES),
      `> ${this.#clock.step} ${describeCall(name, args)}`,
      `before:   ${describe(this.state)}`,
      `previous: ${expected === undefined ? 'throws' : describeOutcome(expected)}`,
      `current:  ${actual === undefined ? stack.join('\n') : describeOutcome(actual)}`,
    ])
  }
}

function describeOutcome({ result, state }: Outcome<unknown>): string {
  return `-> ${describe(result)} | ${describe(state)}`
}

function describeCall(name: string, args: unknown[]): string {
  return `${name}(${args.map(describe).join(', ')})`
}

function stateOf(core: Core) {
  const { term, vote, role, leader, transferee, silentTicks, isReluctant } = core
  const { voters, learners, ids } = core.membership
  const { firstIndex, lastIndex, committed, applied } = core.log
  const indexes = core.matchIndexes()
  // In the order of `ids`.
  const matchIndexes = indexes.size === 0 ? [] : ids.map((id) => indexes.get(id))
  // prettier-ignore
  return {
    term, vote, role, leader, transferee, silentTicks, isReluctant, voters, learners, ids,
    firstIndex, lastIndex, committed, applied, matchIndexes, matchCount: indexes.size,
  }
}

function drain(core: Core) {
  const messages: Message[] = []
  const writes: Write[] = []
  const batches: (readonly Entry[])[] = []
  const reads: Effects['reads'][number][] = []
  for (let effects, takes = 0; (effects = core.takeEffects()) !== undefined; takes++) {
    if (takes > 1000) throw new Error('takeEffects never returns undefined')
    messages.push(...effects.messages)
    if (effects.write !== undefined) writes.push(effects.write)
    if (effects.committed.length > 0) batches.push(effects.committed)
    reads.push(...effects.reads)
  }
  // Only the order of the messages to each peer is observable.
  messages.sort((a, b) => (a.to < b.to ? -1 : Number(a.to > b.to)))
  return { messages, writes, batches, reads }
}
