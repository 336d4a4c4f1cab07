/**
 * The server flags as options of an embedded member: camel-case names and typed values, with the same validation.
 * Environment variables and configuration files are not read.
 */
import { quote, withoutUrlPasswords } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { type Addresses, buildConfig } from './build-config.ts'
import { checkCertificateRestrictions } from './certificate-restrictions.ts'
import { ConfigError, nearestName, useInstead } from './diagnostics.ts'
import type { FeatureGates } from './feature-gates.ts'
import { optionTable, removedFlags } from './flag-table.ts'
import { type FlagKind, integerType } from './flag-types.ts'
import { FlagValues, type KnownRow } from './flag-values.ts'
import type { ServerConfig } from './server-config.ts'
import { checkTlsFiles } from './tls-files.ts'
import { validate } from './validate.ts'

interface OptionOfKind {
  string: string
  bool: boolean
  int: number
  int64: number
  uint: number
  uint32: number
  uint64: number
  /** A string such as `'1m30s'`, or a number of milliseconds. */
  duration: string | number
  urls: readonly string[]
  origins: readonly string[]
  strings: readonly string[]
  set: readonly string[]
  names: readonly string[]
  choice: string
  gates: FeatureGates
}

type CamelCase<Name extends string> = Name extends `${infer Word}-${infer Rest}`
  ? `${Word}${Capitalize<CamelCase<Rest>>}`
  : Name

/**
 * The flags of `etcd` in camel case: `--listen-client-urls` is `listenClientUrls`. `etcd --help` describes each one.
 */
export type FlagOptions = {
  readonly [Row in (typeof optionTable)[number] as CamelCase<Row['name']>]?:
    | OptionOfKind[Row['kind']]
    | undefined
}

const rowsByOption = new Map<string, KnownRow>(optionTable.map((row) => [camelCase(row.name), row]))

export function isLogOption(name: string): boolean {
  return rowsByOption.get(name)?.group === 'Logging'
}

/**
 * Builds the configuration of an embedded member. Advertised URLs default to the listen URLs. Without
 * `initialCluster` or discovery, the member forms a single-member cluster.
 *
 * @param defaults the options that the user has not chosen
 * @throws ConfigError that names the option
 */
export function readMemberOptions(options: FlagOptions, defaults: FlagOptions = {}): ServerConfig {
  const values = new FlagValues()
  for (const [name, value] of [...Object.entries(defaults), ...Object.entries(options)])
    if (value !== undefined) setOption(values, name, value)
  const advertisePeerUrls = values.get(
    values.isGiven('initial-advertise-peer-urls') ? 'initial-advertise-peer-urls' : 'listen-peer-urls',
  )
  const advertiseClientUrls = values.get(
    values.isGiven('advertise-client-urls') ? 'advertise-client-urls' : 'listen-client-urls',
  )
  const isFoundElsewhere =
    values.get('discovery') !== '' ||
    values.get('discovery-srv') !== '' ||
    values.get('discovery-endpoints').length > 0
  const alone = isFoundElsewhere
    ? ''
    : advertisePeerUrls.map((url) => `${values.get('name')}=${url.text}`).join(',')
  const initialCluster = values.isGiven('initial-cluster') ? values.get('initial-cluster') : alone
  const addresses: Addresses = { advertisePeerUrls, advertiseClientUrls, initialCluster }
  try {
    validate(values, { ...addresses, clientUrlsMissing: false })
    const config = buildConfig(values, addresses)
    checkTlsFiles(config)
    checkCertificateRestrictions(values, camelCase, options.listenClientUrls !== undefined)
    return config
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ConfigError(withoutUrlPasswords(withOptionNames(error.message)))
  }
}

function setOption(values: FlagValues, name: string, value: unknown): void {
  const row = rowsByOption.get(name)
  if (row === undefined) {
    for (const [removed, replacement] of removedFlags)
      if (name === camelCase(removed)) throw new ConfigError(useInstead(name, camelCase(replacement)))
    const nearest = nearestName(name, rowsByOption.keys())
    throw new ConfigError(
      `unknown option ${name}${nearest === undefined ? '' : `, did you mean ${nearest}?`}`,
    )
  }
  const text = textOfOption(row.kind, value)
  if (text === undefined) {
    throw new ConfigError(`invalid value for option ${name}: must be ${expectation(row.kind)}`)
  }
  try {
    if (Array.isArray(value) && value.length === 0) values.setValue(row, [])
    else values.setText(row, text)
  } catch (error) {
    const shown = row.secret === true ? '' : ` ${quote(text)}`
    // The cause would repeat the password of a URL.
    throw new ConfigError(
      withoutUrlPasswords(`invalid value${shown} for option ${name}: ${messageOf(error)}`),
    )
  }
}

/** Converts an option to command-line syntax; undefined if it has the wrong type. */
function textOfOption(kind: FlagKind, value: unknown): string | undefined {
  switch (kind) {
    case 'string':
    case 'choice':
      return typeof value === 'string' ? value : undefined
    case 'bool':
      return typeof value === 'boolean' ? String(value) : undefined
    case 'duration':
      return typeof value === 'number' ? `${value}ms` : typeof value === 'string' ? value : undefined
    case 'gates':
      if (typeof value !== 'object' || value === null) return undefined
      return Object.entries(value)
        .map(([gate, enabled]) => `${gate}=${enabled}`)
        .join(',')
    case 'urls':
    case 'origins':
    case 'strings':
    case 'set':
    case 'names':
      return Array.isArray(value) && value.every((item) => typeof item === 'string')
        ? value.join(',')
        : undefined
    default:
      return typeof value === 'number' ? String(value) : undefined
  }
}

function expectation(kind: FlagKind): string {
  if (kind === 'string' || kind === 'choice') return 'a string'
  if (kind === 'bool') return 'true or false'
  if (kind === 'duration') return "a duration such as '5s', or milliseconds"
  if (kind === 'gates') return 'an object with a boolean for each feature'
  return integerType(kind) === undefined ? 'an array of strings' : 'a number'
}

function camelCase(flag: string): string {
  return flag.replace(/-(.)/g, (_, first: string) => first.toUpperCase())
}

/**
 * Rewrites the flag names in an error message as option names, without touching paths or addresses that contain one.
 */
function withOptionNames(text: string): string {
  return text.replace(
    /(?<![\w/.-])(?:--)?([a-z0-9]+(?:-[a-z0-9]+)+)(?![\w/.-])/g,
    (written, flag: string) => {
      const option = camelCase(flag)
      return rowsByOption.has(option) ? option : written
    },
  )
}
