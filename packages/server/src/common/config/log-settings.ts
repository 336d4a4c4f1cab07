import { quote } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { ConfigError } from './diagnostics.ts'
import type { FlagValues } from './flag-values.ts'

export const logLevels = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const
export type LogLevel = (typeof logLevels)[number]

export interface LogRotation {
  /** Maximum size of a log file, in MiB. */
  readonly sizeMegabytesMax: number
  /** Days after which a rotated file is deleted; 0 means never. */
  readonly ageDaysMax: number
  /** Number of rotated files to keep; 0 keeps all. */
  readonly backupsMax: number
  /** Whether rotated files are named by local time instead of UTC. */
  readonly localTime: boolean
  readonly compress: boolean
}

export interface LogSettings {
  readonly level: LogLevel
  /** `auto`, unless `--log-format` is given: readable text on a terminal, and JSON elsewhere. */
  readonly format: 'auto' | 'json' | 'console'
  /** Each is `default` (stderr), `stderr`, `stdout`, `systemd/journal` or a file path. */
  readonly outputs: readonly string[]
  readonly rotation: LogRotation | null
}

export const defaultLogSettings: LogSettings = {
  level: 'info',
  format: 'auto',
  outputs: ['default'],
  rotation: null,
}

/** etcd panics on an unknown log level. This server reports an error instead, but exits with the same code. */
export class UnknownLogLevel extends ConfigError {}

export function readLogSettings(values: FlagValues): LogSettings {
  const logger = values.get('logger')
  if (logger !== 'zap' && logger !== 'capnslog')
    throw new ConfigError(`unknown logger option ${quote(logger)}`)
  // As in etcd, the older --log-output may be empty, but --log-outputs may not.
  const given = values.get('log-outputs').filter((output) => output !== '' || values.isGiven('log-outputs'))
  const outputs = given.length === 0 ? ['default'] : given
  if (outputs.length > 1 && outputs.includes('default')) {
    throw new ConfigError('multi logoutput for "default" is not supported yet')
  }
  if (outputs.includes('')) throw new ConfigError('open sink "": open : no such file or directory')
  const rotation = values.get('enable-log-rotation')
    ? readRotation(outputs, values.get('log-rotation-config-json'))
    : null
  const format = values.get('log-format') || 'json'
  if (format !== 'json' && format !== 'console') {
    throw new ConfigError(`unknown log format: ${format}, supported values json, console`)
  }
  const level = readLevel(values.get('debug') ? 'debug' : values.get('log-level'))
  const isChosen = values.isGiven('log-format') && values.get('log-format') !== ''
  return { level, format: isChosen ? format : 'auto', outputs, rotation }
}

const streams = new Set(['default', 'stderr', 'stdout', 'systemd/journal'])

export function isLogFile(output: string): boolean {
  return !streams.has(output)
}

function readLevel(text: string): LogLevel {
  const level = text.toLowerCase()
  if (level === '') return 'info'
  if (level === 'dpanic') return 'panic' // differs from panic only in development builds of zap
  const known = logLevels.find((name) => name === level)
  if (known === undefined) throw new UnknownLogLevel(`unrecognized level: ${quote(text)}`)
  return known
}

function readRotation(outputs: readonly string[], json: string): LogRotation {
  const files = outputs.filter((output) => isLogFile(output)).length
  if (files > 1 || (files === 0 && outputs.length === 1)) {
    throw new ConfigError(
      '--log-outputs requires a single file path when --log-rotate-config-json is defined',
    )
  }
  const settings = parseSettings(json)
  const size = readInt(settings, 'maxsize')
  return {
    sizeMegabytesMax: size === 0 ? 100 : size,
    ageDaysMax: readInt(settings, 'maxage'),
    backupsMax: readInt(settings, 'maxbackups'),
    localTime: readBool(settings, 'localtime'),
    compress: readBool(settings, 'compress'),
  }
}

function parseSettings(json: string): ReadonlyMap<string, unknown> {
  let value: unknown
  try {
    value = JSON.parse(json)
  } catch (error) {
    throw new ConfigError(`improperly formatted log rotation config: ${syntaxErrorText(messageOf(error))}`, {
      cause: error,
    })
  }
  if (value === null) return new Map()
  if (typeof value !== 'object' || Array.isArray(value))
    throw mistyped(value, 'value', 'embed.logRotationConfig')
  return new Map(Object.entries(value).map(([key, item]) => [key.toLowerCase(), item]))
}

/** Translates a V8 JSON syntax error into the message of Go's parser. */
function syntaxErrorText(message: string): string {
  const token = /Unexpected token '?(.)'?/su.exec(message)?.[1]
  return token === undefined
    ? 'unexpected end of JSON input'
    : `invalid character '${token}' looking for beginning of value`
}

function readInt(settings: ReadonlyMap<string, unknown>, key: string): number {
  const value = settings.get(key) ?? 0
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value
  throw mistyped(value, `struct field logRotationConfig.${key}`, 'int')
}

function readBool(settings: ReadonlyMap<string, unknown>, key: string): boolean {
  const value = settings.get(key) ?? false
  if (typeof value === 'boolean') return value
  throw mistyped(value, `struct field logRotationConfig.${key}`, 'bool')
}

function mistyped(value: unknown, place: string, goType: string): ConfigError {
  const number = typeof value === 'number' && goType === 'int' ? ` ${value}` : ''
  const kind = Array.isArray(value) ? 'array' : typeof value === 'boolean' ? 'bool' : typeof value
  return new ConfigError(
    `invalid log rotation config: json: cannot unmarshal ${kind}${number} into Go ${place} of type ${goType}`,
  )
}
