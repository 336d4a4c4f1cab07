import { withoutUrlPasswords } from '@etcd-ts/api'
import { type Clock, messageOf, withSourcePositions } from '@etcd-ts/platform'
import type { Note } from '../config/diagnostics.ts'
import { type LogLevel, type LogSettings, logLevels } from '../config/log-settings.ts'
import { openSink, type Sink } from './open-sink.ts'
import { zapTime } from './zap-time.ts'

/** Structured fields of a log line. An `Error` is logged as its message. Pass IDs as hexadecimal strings. */
export type LogFields = Readonly<Record<string, unknown>>

/**
 * Logs constant messages with structured fields. `warn` means that the problem may resolve itself, `error` that
 * something was lost. `panic` and `fatal` flush the line before they return, and the caller must then exit.
 */
export interface Logger {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
  panic(message: string, fields?: LogFields): void
  fatal(message: string, fields?: LogFields): void
  /** Check this before computing expensive fields. */
  isEnabled(level: LogLevel): boolean
  /** Returns a logger for another component, whose name appears in the `caller` field. */
  child(caller: string): Logger
  /** Whether a call waits until its line is in the log files, where it survives a kill. Initially it does. */
  setBlocking?(isBlocking: boolean): void
}

export interface RootLogger extends Logger {
  /** Blocks for up to about a second, until slow readers have received all lines. */
  flush(): void
  /** Flushes the log and closes its files. */
  close(): void
}

export const silentLogger: Logger = {
  debug: nothing,
  info: nothing,
  warn: nothing,
  error: nothing,
  panic: nothing,
  fatal: nothing,
  isEnabled: () => false,
  child: () => silentLogger,
}

function nothing(): void {
  // Intentionally empty.
}

/**
 * Opens the outputs and creates a logger that writes zap's JSON format: `level`, `ts`, `caller`, `msg`, then the
 * fields.
 *
 * @param caller name of the component that uses this logger
 * @throws ConfigError if an output cannot be opened
 */
export function createLogger(settings: LogSettings, clock: Clock, caller: string): RootLogger {
  const onDropped = (lines: number): void => {
    root.child('log/sink').warn('log lines were dropped, their reader is too slow', { lines })
  }
  const root = loggerOf(openSink(settings, clock, onDropped), settings, clock, caller)
  return root
}

export function loggerOf(
  sink: Sink,
  settings: Pick<LogSettings, 'level' | 'format'>,
  clock: Clock,
  caller: string,
): RootLogger {
  const isEnabled = (level: LogLevel): boolean =>
    logLevels.indexOf(level) >= logLevels.indexOf(settings.level)
  const write = (level: LogLevel, msg: string, fields: LogFields = {}): void => {
    if (!isEnabled(level)) return
    const line = withoutUrlPasswords(jsonOf({ level, ts: zapTime(clock.wallMs()), caller, msg, ...fields })!)
    sink.write(`${settings.format === 'console' ? asConsole(line) : line}\n`)
  }
  const writeLast = (level: 'panic' | 'fatal', message: string, fields: LogFields = {}): void => {
    const error = Object.values(fields).find((value) => value instanceof Error)
    const trace = error?.stack === undefined ? {} : { stacktrace: withSourcePositions(error.stack) }
    write(level, message, { ...fields, ...trace })
    sink.flush()
  }
  return {
    debug: (message, fields) => write('debug', message, fields),
    info: (message, fields) => write('info', message, fields),
    warn: (message, fields) => write('warn', message, fields),
    error: (message, fields) => write('error', message, fields),
    panic: (message, fields) => writeLast('panic', message, fields),
    fatal: (message, fields) => writeLast('fatal', message, fields),
    isEnabled,
    child: (name) => loggerOf(sink, settings, clock, name),
    setBlocking: (isBlocking) => sink.setBlocking?.(isBlocking),
    flush: () => sink.flush(),
    close() {
      sink.flush()
      sink.close()
    },
  }
}

/** Like `JSON.stringify`, but with all digits of a bigint and the message of an error. It does not throw for a cycle. */
function jsonOf(value: unknown, parents: readonly object[] = []): string | undefined {
  if (typeof value === 'bigint') return String(value)
  if (value instanceof Error) return JSON.stringify(messageOf(value))
  if (typeof value !== 'object' || value === null || 'toJSON' in value) return JSON.stringify(value)
  if (parents.includes(value)) return '"[Circular]"'
  const path = [...parents, value]
  if (Array.isArray(value)) return `[${value.map((item) => jsonOf(item, path) ?? 'null').join()}]`
  const fields = Object.entries(value).flatMap(([name, field]) => {
    const json = jsonOf(field, path)
    return json === undefined ? [] : [`${JSON.stringify(name)}:${json}`]
  })
  return `{${fields.join()}}`
}

/** Writes the lines that were held back while the configuration was parsed. */
export function writeNotes(logger: Logger, notes: readonly Note[]): void {
  for (const { level, message, fields } of notes) logger[level](message, fields)
}

/** Converts a JSON line to zap's console format: time, level, caller, message and fields, separated by tabs. */
function asConsole(line: string): string {
  const { level, ts, caller, msg, ...fields } = JSON.parse(line) as Record<string, unknown>
  const parts = [ts, level, caller, msg].map((part) => String(part))
  if (Object.keys(fields).length > 0) parts.push(JSON.stringify(fields))
  return parts.join('\t')
}
