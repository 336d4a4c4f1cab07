/**
 * Flags of API 2: `-name` and `--name` are the same, with a value in the same argument behind `=` or in the next one, up
 * to the first argument that is no flag. Error texts are those of Go's `flag`, which users' scripts match.
 */
import { formatDuration, parseBool, parseDuration, parseInteger, quote } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'

/** What the program, or a command, declares about one flag. */
export interface FlagSpec {
  /** Its name, and other forms of it. */
  readonly names: readonly [string, ...string[]]
  readonly type: 'bool' | 'string' | 'int' | 'duration' | 'strings'
  /** As on the command line; default: the empty value of the type. */
  readonly default?: string
  /** One line for the help. Its first words between back quotes are what the value is called. */
  readonly usage: string
}

type Value = boolean | string | bigint | readonly string[]

const EMPTY = { bool: false, string: '', int: 0n, duration: 0n, strings: [] } as const satisfies Record<
  FlagSpec['type'],
  Value
>

/** The flags that the program, or a command, accepts, and their values. */
export class Flags {
  readonly #specs: readonly FlagSpec[]
  readonly #values = new Map<FlagSpec, Value>()
  /** The forms that stood on the command line. */
  readonly #seen = new Set<string>()

  constructor(specs: readonly FlagSpec[]) {
    this.#specs = specs
    for (const spec of specs) this.#values.set(spec, defaultOf(spec))
  }

  bool(name: string): boolean {
    return this.#valueOf(name) === true
  }

  text(name: string): string {
    return String(this.#valueOf(name))
  }

  /** What was given, in order, each time that the flag stood there. */
  texts(name: string): readonly string[] {
    return this.#valueOf(name) as readonly string[]
  }

  /** Value of a 64-bit integer, or of a duration in nanoseconds. */
  integer(name: string): bigint {
    return this.#valueOf(name) as bigint
  }

  /** Reads the flags that `args` begin with and returns the other arguments. @throws Error at the first bad flag */
  parse(args: readonly string[]): string[] {
    const queue = [...args]
    for (let arg = queue[0]; arg !== undefined && arg.length > 1 && arg.startsWith('-'); arg = queue[0]) {
      queue.shift()
      if (arg === '--') break
      this.#accept(arg, queue)
    }
    return queue
  }

  /** @throws Error when a flag was given in two of its forms */
  refuseTwoForms(): void {
    for (const { names } of this.#specs) {
      const [first, second] = names.filter((name) => this.#seen.has(name))
      if (second !== undefined) throw new Error(`Cannot use two forms of the same flag: ${second} ${first}`)
    }
  }

  /**
   * Puts the flags among `args`, with the arguments behind them, in front of the other arguments. A flag without a value
   * takes what stands behind it along, too, unless that is a flag. Nothing behind `--` is a flag; it comes to stand
   * behind the flags itself.
   */
  toFront(args: readonly string[]): string[] {
    const front: string[] = []
    const others: string[] = []
    let takesNext = false
    for (const [at, arg] of args.entries()) {
      const isFlag = this.#isFlag(arg)
      if (takesNext && !isFlag) {
        takesNext = false
        front.push(arg)
      } else if (arg === '--') {
        return [...front, '--', ...others, ...args.slice(at + 1)]
      } else if (isFlag) {
        front.push(arg)
        takesNext = !arg.includes('=')
      } else {
        others.push(arg)
      }
    }
    return [...front, ...others]
  }

  #isFlag(arg: string): boolean {
    const name = /^--?([^=]+)/.exec(arg)?.[1]
    return name !== undefined && this.#specOf(name) !== undefined
  }

  #accept(arg: string, queue: string[]): void {
    const [, name = '', equals = '', given = ''] = /^--?([^=]*)(=?)(.*)$/s.exec(arg)!
    if (name === '' || name.startsWith('-')) throw new Error(`bad flag syntax: ${arg}`)
    const spec = this.#specOf(name)
    if (spec === undefined) throw new Error(`flag provided but not defined: -${name}`)
    this.#seen.add(name)
    let text = given
    if (equals === '') {
      const value = spec.type === 'bool' ? 'true' : queue.shift()
      if (value === undefined) throw new Error(`flag needs an argument: -${name}`)
      text = value
    }
    try {
      this.#values.set(spec, spec.type === 'strings' ? [...this.texts(name), text] : parseValue(spec, text))
    } catch (error) {
      const what = spec.type === 'bool' ? 'boolean value' : 'value'
      const where = spec.type === 'bool' ? `-${name}` : `flag -${name}`
      const isRange = spec.type === 'int' && messageOf(error).endsWith('value out of range')
      const why = isRange ? 'value out of range' : 'parse error'
      throw new Error(`invalid ${what} ${quote(text)} for ${where}: ${why}`, { cause: error })
    }
  }

  #specOf(name: string): FlagSpec | undefined {
    return this.#specs.find((spec) => spec.names.includes(name))
  }

  #valueOf(name: string): Value {
    return this.#values.get(this.#specOf(name)!)!
  }
}

function parseValue(spec: FlagSpec, text: string): Value {
  switch (spec.type) {
    case 'bool':
      return parseBool(text)
    case 'string':
    case 'strings':
      return text
    case 'int':
      return parseInteger(text, { base: 0, signed: true })
    case 'duration':
      return parseDuration(text)
  }
}

function defaultOf(spec: FlagSpec): Value {
  return spec.default === undefined ? EMPTY[spec.type] : parseValue(spec, spec.default)
}

/** A flag in two columns, as the help lists it: its forms, and what it does. */
export function flagRow(spec: FlagSpec): [forms: string, meaning: string] {
  const [, before = '', quoted, after = ''] = /^([^`]*)`([^`]*)`(.*)$/s.exec(spec.usage) ?? []
  const value = spec.type === 'bool' ? '' : ` ${quoted ?? 'value'}`
  const forms = spec.names.map((name) => `${name.length === 1 ? '-' : '--'}${name}${value}`).join(', ')
  const usage = quoted === undefined ? spec.usage : before + quoted + after
  return [forms, usage + shownDefault(spec)]
}

function shownDefault(spec: FlagSpec): string {
  const value = defaultOf(spec)
  if (spec.type === 'bool' || spec.type === 'strings' || value === '') return ''
  const shown = spec.type === 'duration' ? formatDuration(value as bigint) : String(value)
  return ` (default: ${spec.type === 'string' ? quote(shown) : shown})`
}
