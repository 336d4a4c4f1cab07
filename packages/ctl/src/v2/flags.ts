/** The flags of the v2 commands, in the syntax of Go's `flag` package. */
import { formatDuration, parseBool, parseDuration, parseGoFlags, parseInteger, quote } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'

export interface FlagSpec {
  /** The name, followed by its aliases. */
  readonly names: readonly [string, ...string[]]
  readonly type: 'bool' | 'string' | 'int' | 'duration' | 'strings'
  /** In command-line syntax. If absent, the default is the zero value of the type. */
  readonly default?: string
  /** One line of help. The first text in backticks names the flag's value. */
  readonly usage: string
}

type Value = boolean | string | bigint | readonly string[]

const EMPTY = { bool: false, string: '', int: 0n, duration: 0n, strings: [] } as const satisfies Record<
  FlagSpec['type'],
  Value
>

export class Flags {
  readonly #specs: readonly FlagSpec[]
  readonly #values = new Map<FlagSpec, Value>()
  /** The names and aliases used on the command line. */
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

  isGiven(name: string): boolean {
    return this.#seen.has(name)
  }

  /** The values of a repeatable flag, in order. */
  texts(name: string): readonly string[] {
    return this.#valueOf(name) as readonly string[]
  }

  /** Value of a 64-bit integer, or of a duration in nanoseconds. */
  integer(name: string): bigint {
    return this.#valueOf(name) as bigint
  }

  /** Consumes the leading flags of `args` and returns the rest. @throws Error at the first invalid flag */
  parse(args: readonly string[]): string[] {
    return parseGoFlags(args, (name) => {
      const spec = this.#specOf(name)
      return spec && { isBool: spec.type === 'bool', set: (text) => this.#set(spec, name, text) }
    })
  }

  /** @throws Error if a flag was given under two of its names */
  checkAliases(): void {
    for (const { names } of this.#specs) {
      const [first, second] = names.filter((name) => this.#seen.has(name))
      if (second !== undefined) throw new Error(`Cannot use two forms of the same flag: ${second} ${first}`)
    }
  }

  /**
   * Moves the flags and their values in front of the positional arguments. `--` ends the flags and is placed directly after them.
   *
   * @param options `runsProgram`: as in etcdctl, a boolean flag takes the next argument along too, which `exec-watch` relies on. In other
   *   commands, that would reorder the arguments and hide the flags that follow.
   */
  toFront(args: readonly string[], { runsProgram = false } = {}): string[] {
    const front: string[] = []
    const others: string[] = []
    let takesNext = false
    for (const [at, arg] of args.entries()) {
      const flag = this.#flagIn(arg)
      if (takesNext && !flag) {
        takesNext = false
        front.push(arg)
      } else if (arg === '--') {
        return [...front, '--', ...others, ...args.slice(at + 1)]
      } else if (flag) {
        front.push(arg)
        takesNext = !arg.includes('=') && (runsProgram || flag.type !== 'bool')
      } else {
        others.push(arg)
      }
    }
    return [...front, ...others]
  }

  #flagIn(arg: string): FlagSpec | undefined {
    const name = /^--?([^=]+)/.exec(arg)?.[1]
    return name === undefined ? undefined : this.#specOf(name)
  }

  #set(spec: FlagSpec, name: string, text: string): void {
    this.#seen.add(name)
    try {
      this.#values.set(spec, spec.type === 'strings' ? [...this.texts(name), text] : parseValue(spec, text))
    } catch (error) {
      const isRange = spec.type === 'int' && messageOf(error).endsWith('value out of range')
      throw new Error(isRange ? 'value out of range' : 'parse error', { cause: error })
    }
  }

  #specOf(name: string): FlagSpec | undefined {
    return this.#specs.find((spec) => spec.names.includes(name))
  }

  #valueOf(name: string): Value {
    const spec = this.#specOf(name)
    if (!spec) throw new TypeError(`undeclared flag: --${name}`)
    return this.#values.get(spec)!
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

/** The two help columns of a flag: its names and its description. */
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
