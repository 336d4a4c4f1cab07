import { type Clock, messageOf, withSourcePositions } from '@etcd-ts/platform'
import { pino } from 'pino'
import type { Note } from '../config/diagnostics.ts'
import type { LogLevel, LogSettings } from '../config/log-settings.ts'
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
  const write = (line: string): void => sink.write(settings.format === 'console' ? asConsole(line) : line)
  const lines = pino(
    {
      base: null,
      level: settings.level,
      customLevels: { panic: 55 },
      timestamp: () => `,"ts":"${zapTime(clock.wallMs())}"`,
      formatters: { level: (level) => ({ level }) },
    },
    { write },
  )
  return new PinoLogger(lines, sink, caller)
}

type Lines = ReturnType<typeof pino<'panic'>>

class PinoLogger implements RootLogger {
  readonly #lines: Lines
  readonly #sink: Sink
  readonly #caller: string

  constructor(lines: Lines, sink: Sink, caller: string) {
    this.#lines = lines
    this.#sink = sink
    this.#caller = caller
  }

  debug(message: string, fields?: LogFields): void {
    this.#write('debug', message, fields)
  }

  info(message: string, fields?: LogFields): void {
    this.#write('info', message, fields)
  }

  warn(message: string, fields?: LogFields): void {
    this.#write('warn', message, fields)
  }

  error(message: string, fields?: LogFields): void {
    this.#write('error', message, fields)
  }

  panic(message: string, fields?: LogFields): void {
    this.#writeLast('panic', message, fields)
  }

  fatal(message: string, fields?: LogFields): void {
    this.#writeLast('fatal', message, fields)
  }

  isEnabled(level: LogLevel): boolean {
    return this.#lines.isLevelEnabled(level)
  }

  child(caller: string): Logger {
    return new PinoLogger(this.#lines, this.#sink, caller)
  }

  setBlocking(isBlocking: boolean): void {
    this.#sink.setBlocking?.(isBlocking)
  }

  flush(): void {
    this.#sink.flush()
  }

  close(): void {
    this.#sink.flush()
    this.#sink.close()
  }

  #write(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (!this.#lines.isLevelEnabled(level)) return
    // pino keeps the order of an object's fields, but would write a separate message argument last.
    const line: Record<string, unknown> = { caller: this.#caller, msg: message }
    for (const [name, value] of Object.entries(fields))
      line[name] = value instanceof Error ? messageOf(value) : value
    this.#lines[level](line)
  }

  #writeLast(level: 'panic' | 'fatal', message: string, fields: LogFields = {}): void {
    const error = Object.values(fields).find((value) => value instanceof Error)
    const trace = error?.stack === undefined ? {} : { stacktrace: withSourcePositions(error.stack) }
    this.#write(level, message, { ...fields, ...trace })
    this.#sink.flush()
  }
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
  return `${parts.join('\t')}\n`
}
