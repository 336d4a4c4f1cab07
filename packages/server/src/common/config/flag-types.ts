import { milliseconds, NumberError, parseBool, parseDuration, parseInteger, quote } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { ConfigError } from './diagnostics.ts'
import { parseFeatureGates, type FeatureGates } from './feature-gates.ts'
import { parseUrlList, type EndpointUrl } from '@etcd-ts/data-dir'

interface ValueOfKind {
  string: string
  bool: boolean
  /** Integers above 2^53 are rounded, which is harmless for limits. */
  int: number
  int64: number
  uint: number
  uint32: number
  uint64: number
  /** Milliseconds, possibly fractional. */
  duration: number
  urls: readonly EndpointUrl[]
  /** `*` or a list of URLs. */
  origins: readonly string[]
  /** A list that keeps duplicates. */
  strings: readonly string[]
  /** A list without duplicates. */
  set: readonly string[]
  /** The names that a certificate may have. An empty list allows all. */
  names: readonly string[]
  /** One of the row's `choices`. */
  choice: string
  gates: FeatureGates
}

export type FlagKind = keyof ValueOfKind
export type FlagValue = ValueOfKind[FlagKind]

export type HelpGroup =
  | 'Member'
  | 'Clustering'
  | 'Discovery over the v3 API'
  | 'Security'
  | 'Auth'
  | 'Monitoring and profiling'
  | 'Logging'
  | 'Tuning'
  | 'v2 proxy'
  | 'Flags of earlier releases'
  | 'Unsafe'

export interface RowOptions {
  /** Path of the key in the configuration file. Default: the flag name; null if the file cannot set the flag. */
  readonly yaml?: readonly string[] | null
  /** Whether etcd's file format has a YAML list here, rather than a comma-separated string. */
  readonly yamlList?: boolean
  readonly choices?: readonly string[]
  readonly secret?: boolean
  /** Whether a value other than the default restricts access. A member does not start if it would ignore one. */
  readonly restricts?: boolean
  /** The current name of this flag, which wins if both are set. */
  readonly oldNameOf?: string
  /** The feature gate that replaced this flag. */
  readonly gate?: keyof FeatureGates
  /** Why the value is ignored, for a flag that is accepted only for compatibility. */
  readonly noEffect?: string
}

export interface FlagDefinition<
  Name extends string = string,
  Kind extends FlagKind = FlagKind,
> extends RowOptions {
  readonly name: Name
  readonly kind: Kind
  /** In command-line syntax. */
  readonly default: string
  readonly help: string
}

export interface FlagRow extends FlagDefinition {
  readonly group: HelpGroup
}

export type ValueOf<Row extends FlagRow> = ValueOfKind[Row['kind']]

export function flag<const Name extends string, const Kind extends FlagKind>(
  kind: Kind,
  name: Name,
  byDefault: string,
  help: string,
  more: RowOptions = {},
): FlagDefinition<Name, Kind> {
  return { name, kind, default: byDefault, help, ...more }
}

/** Puts `flags` under one heading of the help. */
export function group<Flag extends FlagDefinition>(
  heading: HelpGroup,
  flags: readonly Flag[],
): readonly (Flag & { readonly group: HelpGroup })[] {
  return flags.map((definition) => ({ ...definition, group: heading }))
}

/** The flag's key in the configuration file, with a dot for each level. */
export function fileKeyOf({ name, yaml }: FlagRow): string {
  return yaml?.join('.') ?? name
}

/** Says where a flag goes in the configuration file. A user would paste a key with dots, which etcd ignores. */
export function filePlaceOf({ name, yaml }: FlagRow): string {
  return yaml?.toReversed().join(' under ') ?? name
}

const INTEGER_TYPES = {
  int: { signed: true, bits: 64, goType: 'int' },
  int64: { signed: true, bits: 64, goType: 'int64' },
  uint: { signed: false, bits: 64, goType: 'uint' },
  uint32: { signed: false, bits: 32, goType: 'uint32' },
  uint64: { signed: false, bits: 64, goType: 'uint64' },
} as const

export type IntegerKind = keyof typeof INTEGER_TYPES

export function integerType(kind: FlagKind): (typeof INTEGER_TYPES)[IntegerKind] | undefined {
  return Object.hasOwn(INTEGER_TYPES, kind) ? INTEGER_TYPES[kind as IntegerKind] : undefined
}

const listKinds: ReadonlySet<FlagKind> = new Set(['urls', 'origins', 'strings', 'set'])

/** For list kinds, an empty default is an empty list. */
export function defaultValue(row: FlagRow): FlagValue {
  return row.default === '' && listKinds.has(row.kind) ? [] : readFlagValue(row, row.default)
}

/**
 * Parses a flag value. As in etcd, an empty string is a list with one empty entry.
 *
 * @throws ConfigError with only the reason; the caller adds the name of the flag or variable
 */
export function readFlagValue(row: FlagRow, text: string): FlagValue {
  switch (row.kind) {
    case 'string':
      return text
    case 'bool':
      return readShort(() => parseBool(text))
    case 'int':
    case 'int64':
    case 'uint':
    case 'uint32':
    case 'uint64':
      return readInteger(row.kind, text)
    case 'duration':
      return readShort(() => milliseconds(parseDuration(text)))
    case 'urls':
      return parseUrlList(text)
    case 'origins':
      return text === '*' ? ['*'] : parseUrlList(text).map((url) => url.text)
    case 'strings':
      return text.split(',')
    case 'set':
      return [...new Set(text.split(','))]
    case 'names':
      return [...new Set(text.split(','))].filter((name) => name !== '')
    case 'choice':
      if (row.choices?.includes(text) === true) return text
      throw new ConfigError(row.name === 'v2-deprecation' ? `invalid value ${quote(text)}` : 'invalid value')
    case 'gates':
      return parseFeatureGates(text)
  }
}

/** Normalizes spellings that the flag parser would reject: `yes` and `off` for booleans, `1e3` and `5.0` for integers. */
export function spelledForFlag(kind: FlagKind, written: string): string {
  if (kind === 'string') return written
  const text = written.trim()
  if (kind === 'bool') {
    if (/^(?:y|yes|on|true)$/i.test(text)) return 'true'
    return /^(?:n|no|off|false)$/i.test(text) ? 'false' : text
  }
  if (kind !== 'duration' && integerType(kind) === undefined) return text
  const number = /[.e]/i.test(text) ? Number(text) : NaN
  const plain = Number.isSafeInteger(number) ? String(number) : text
  return kind === 'duration' && /^[+-]?\d+$/.test(plain) ? `${plain}ns` : plain
}

function readInteger(kind: IntegerKind, text: string): number {
  const read = (): number => Number(parseInteger(text, { base: 0, ...INTEGER_TYPES[kind] }))
  if (kind !== 'uint32') return readShort(read)
  try {
    return read()
  } catch (error) {
    // etcd has its own parser for uint32 flags, which reports the full error.
    throw new ConfigError(messageOf(error), { cause: error })
  }
}

/** Runs `read`, and reduces its errors to the short messages of Go's `flag` package. */
function readShort<Value>(read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    const isRange = error instanceof NumberError && error.reason === 'value out of range'
    throw new ConfigError(isRange ? error.reason : 'parse error', { cause: error })
  }
}
