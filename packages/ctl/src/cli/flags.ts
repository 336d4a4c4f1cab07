/**
 * Parses flags as etcdctl does: `--name VALUE`, `--name=VALUE`, `-n VALUE`, `-nVALUE`, and booleans without a value,
 * anywhere before `--`. Error messages are those of Go's pflag, because scripts match them.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  bytesOf,
  formatDuration,
  parseBool,
  parseDuration,
  parseInteger,
  quote,
  withoutLikelySecret,
  withoutUserPassword,
} from '@etcd-ts/api'

export type FlagType = 'bool' | 'string' | 'int' | 'int64' | 'uint' | 'duration' | 'strings'

export interface FlagSpec {
  readonly name: string
  readonly short?: string
  readonly type: FlagType
  /** In command-line syntax. If absent, the default is the zero value of the type. */
  readonly default?: string
  readonly usage: string
  readonly required?: true
  /** Makes a value that is not empty fit for `--debug`. */
  readonly redact?: (value: string) => string
  /** etcdctl 3.4 lacks this flag, so the help lists it in its notes (see `help.ts`). */
  readonly newer?: true
}

type Value = boolean | string | bigint | readonly string[]

const EMPTY: Readonly<Record<FlagType, Value>> = {
  bool: false,
  string: '',
  int: 0n,
  int64: 0n,
  uint: 0n,
  duration: 0n,
  strings: [],
}

export class FlagSet {
  readonly #specs = new Map<string, FlagSpec>()
  readonly #shorts = new Map<string, FlagSpec>()
  /** Holds only the flags that were set explicitly. */
  readonly #values = new Map<string, Value>()
  /** The number of positional arguments before `--`, or undefined if `parse` saw no `--`. */
  dashAt: number | undefined
  /** The positional arguments that look like the value of the boolean flag before them, as in `--prefix true`: that flag by position. */
  readonly detachedBooleans = new Map<number, string>()

  add(specs: readonly FlagSpec[]): void {
    for (const spec of specs) {
      if (this.#specs.has(spec.name)) continue
      this.#specs.set(spec.name, spec)
      if (spec.short !== undefined) this.#shorts.set(spec.short, spec)
    }
  }

  /** A name that the command does not declare is a bug, which a zero value would hide. */
  #specOf(name: string): FlagSpec {
    const spec = this.#specs.get(name)
    if (!spec) throw new TypeError(`undeclared flag: --${name}`)
    return spec
  }

  #valueOf(name: string): Value {
    return this.#values.get(name) ?? defaultOf(this.#specOf(name))
  }

  bool(name: string): boolean {
    return this.#valueOf(name) === true
  }

  text(name: string): string {
    return String(this.#valueOf(name))
  }

  /** Value of an integer, or of a duration in nanoseconds. */
  integer(name: string): bigint {
    const value = this.#valueOf(name)
    return typeof value === 'bigint' ? value : 0n
  }

  texts(name: string): readonly string[] {
    const value = this.#valueOf(name)
    return Array.isArray(value) ? (value as readonly string[]) : []
  }

  changed(name: string): boolean {
    return this.#values.has(this.#specOf(name).name)
  }

  /** The values of the flags that were set explicitly, apart from booleans. */
  givenTexts(): string[] {
    return [...this.#values].flatMap(([name, value]) => {
      if (typeof value === 'boolean') return []
      return Array.isArray(value) ? this.texts(name) : this.shown(this.#specOf(name))
    })
  }

  /** Whether the flag is a boolean, which never consumes the next argument. False for unknown flags. */
  standsAlone(nameOrLetter: string): boolean {
    const spec = nameOrLetter.length === 1 ? this.#shorts.get(nameOrLetter) : this.#specs.get(nameOrLetter)
    return spec?.type === 'bool'
  }

  /** Whether `arg` is a known `--name` or `-n` that consumes the next argument. */
  takesValue(arg: string): boolean {
    const spec = arg.startsWith('--') ? this.#specs.get(arg.slice(2)) : this.#shorts.get(arg.slice(1))
    return arg.startsWith('-') && spec !== undefined && spec.type !== 'bool'
  }

  /** Parses and sets a flag. For a list, the first call replaces the default and later calls append. @throws Error */
  set(name: string, text: string): void {
    const spec = this.#specOf(name)
    const value = parseValue(spec, text)
    const joined = Array.isArray(value) && this.changed(name) ? [...this.texts(name), ...value] : value
    this.#values.set(name, joined)
  }

  /** Whether `text` is a valid spelling of the flag's value. */
  equals(name: string, text: string): boolean {
    try {
      return isDeepStrictEqual(parseValue(this.#specOf(name), text), this.#valueOf(name))
    } catch {
      return false
    }
  }

  shown(spec: FlagSpec): string {
    return shownValue(spec, this.#values.get(spec.name) ?? defaultOf(spec))
  }

  /** Consumes the flags in `args` and returns the positional arguments. @throws Error at the first invalid flag */
  parse(args: readonly string[]): string[] {
    const rest: string[] = []
    const queue = [...args]
    for (let arg = queue.shift(); arg !== undefined; arg = queue.shift()) {
      if (arg === '--') {
        this.dashAt = rest.length
        return [...rest, ...queue]
      }
      if (arg.startsWith('--')) this.#parseLong(arg, queue)
      else if (arg.startsWith('-') && arg.length > 1) this.#parseShort(arg, queue)
      else rest.push(arg)
      if (/^(true|false|yes|no|on|off|[tfyn01])$/i.test(queue[0] ?? '') && this.#isBareBoolean(arg))
        this.detachedBooleans.set(rest.length, arg)
    }
    return rest
  }

  #isBareBoolean(arg: string): boolean {
    return arg.startsWith('-') && this.standsAlone(arg.replace(/^--?/, ''))
  }

  #parseLong(arg: string, queue: string[]): void {
    const equals = arg.indexOf('=')
    const name = equals < 0 ? arg.slice(2) : arg.slice(2, equals)
    if (name === '' || name.startsWith('-')) {
      const shown = arg.replace(/(?<==).+/s, (value) => withoutLikelySecret(name, value))
      throw new Error(`bad flag syntax: ${shown}`)
    }
    const spec = this.#specs.get(name)
    if (!spec) throw new Error(`unknown flag: --${name}`)
    if (equals >= 0) return this.#accept(spec, arg.slice(equals + 1))
    if (spec.type === 'bool') return this.#accept(spec, 'true')
    const value = queue.shift()
    if (value === undefined) throw new Error(`flag needs an argument: ${arg}`)
    this.#accept(spec, value)
  }

  #parseShort(arg: string, queue: string[]): void {
    for (let letters = arg.slice(1); letters !== '';) {
      const letter = letters[0]!
      const rest = letters.slice(1)
      const spec = this.#shorts.get(letter)
      if (!spec)
        throw new Error(`unknown shorthand flag: ${quotedLetter(letter)} in -${withoutUserPassword(letters)}`)
      if (letters.length > 2 && rest.startsWith('=')) return this.#accept(spec, rest.slice(1))
      if (spec.type === 'bool') {
        this.#accept(spec, 'true')
        letters = rest
        continue
      }
      const value = rest === '' ? queue.shift() : rest
      if (value === undefined) {
        throw new Error(`flag needs an argument: ${quotedLetter(letter)} in -${letters}`)
      }
      return this.#accept(spec, value)
    }
  }

  #accept(spec: FlagSpec, text: string): void {
    try {
      this.set(spec.name, text)
    } catch (error) {
      const flag = spec.short === undefined ? `--${spec.name}` : `-${spec.short}, --${spec.name}`
      const why = (error as Error).message
      throw new Error(`invalid argument ${quote(text)} for "${flag}" flag: ${why}`, { cause: error })
    }
  }
}

/** Quotes the first byte of a shorthand, as etcdctl does in its errors. */
function quotedLetter(letter: string): string {
  if (letter === '"' || letter === "'") return letter === '"' ? `'"'` : `'\\''`
  return `'${quote(String.fromCharCode(bytesOf(letter)[0]!)).slice(1, -1)}'`
}

function defaultOf(spec: FlagSpec): Value {
  return spec.default === undefined ? EMPTY[spec.type] : parseValue(spec, spec.default)
}

function parseValue(spec: FlagSpec, text: string): Value {
  switch (spec.type) {
    case 'bool':
      return parseBool(text)
    case 'string':
      return text
    case 'int':
    case 'int64':
      return parseInteger(text, { base: 0, signed: true })
    case 'uint':
      return parseInteger(text, { base: 0, signed: false })
    case 'duration':
      return parseDuration(text)
    case 'strings':
      return splitList(text)
  }
}

function shownValue(spec: FlagSpec, value: Value): string {
  if (Array.isArray(value)) return `[${(value as readonly string[]).join(',')}]`
  if (spec.type === 'duration') return formatDuration(value as bigint)
  return String(value)
}

export function shownDefault(spec: FlagSpec): string {
  return shownValue(spec, defaultOf(spec))
}

/** Parses one CSV record. A value that contains commas or quotes must be double-quoted. */
function splitList(line: string): string[] {
  if (line === '') return []
  const values: string[] = []
  for (let at = 0; ;) {
    if (line[at] === '"') {
      const match = /^"((?:[^"]|"")*)("?)/.exec(line.slice(at))!
      const end = at + match[0].length
      if (match[2] === '' || (end < line.length && line[end] !== ',')) {
        const column = match[2] === '' ? end + 1 : end
        throw new Error(`parse error on line 1, column ${column}: extraneous or missing " in quoted-field`)
      }
      values.push(match[1]!.replaceAll('""', '"'))
      at += match[0].length
    } else {
      const comma = line.indexOf(',', at)
      const value = line.slice(at, comma < 0 ? line.length : comma)
      const bare = value.indexOf('"')
      if (bare >= 0) {
        throw new Error(`parse error on line 1, column ${at + bare + 1}: bare " in non-quoted-field`)
      }
      values.push(value)
      at += value.length
    }
    if (at >= line.length) return values
    at++
  }
}
