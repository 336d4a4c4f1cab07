import { type Clock, messageOf, withSourcePositions } from '@etcd-ts/platform'
import { pino } from 'pino'
import type { Note } from '../config/diagnostics.ts'
import type { LogLevel, LogSettings } from '../config/log-settings.ts'
import { openSink, type Sink } from './open-sink.ts'
import { zapTime } from './zap-time.ts'

/** Values next to a message. An `Error` appears as its message, and callers pass ids as hexadecimal text. */
export type LogFields = Readonly<Record<string, unknown>>

/**
 * Writes lines of constant text with fields. `warn` means that the problem may disappear by itself, `error` that something is
 * lost. After `panic` and `fatal`, the caller ends the process; the line has left the process by then.
 */
export interface Logger {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
  panic(message: string, fields?: LogFields): void
  fatal(message: string, fields?: LogFields): void
  /** Whether this level is logged. Callers check it before they compose an expensive line. */
  isEnabled(level: LogLevel): boolean
  /** A logger for another part of the program, whose name appears as `caller`. */
  child(caller: string): Logger
}

/** The log of a process, which its owner closes. */
export interface RootLogger extends Logger {
  /** Waits up to about a second until slow readers have received all lines. */
  flush(): void
  /** Flushes the log and closes its files. */
  close(): void
}

/** Discards all lines. */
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
  // A line that nobody asked for.
}

/**
 * Opens the outputs and creates a log of JSON lines with zap's names: `level`, `ts`, `caller`, `msg`, then the fields.
 *
 * @param caller name of the part of the program that uses this logger
 * @throws ConfigError if an output cannot be opened
 */
export function createLogger(settings: LogSettings, clock: Clock, caller: string): RootLogger {
  const onDropped = (lines: number): void => {
    root.child('log/sink').warn('log lines were dropped, their reader is too slow', { lines })
  }
  const root = loggerOf(openSink(settings, clock, onDropped), settings, clock, caller)
  return root
}

/** Creates a logger for any sink. */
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

  flush(): void {
    this.#sink.flush()
  }

  close(): void {
    this.#sink.flush()
    this.#sink.close()
  }

  #write(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (!this.#lines.isLevelEnabled(level)) return
    // pino writes the fields of one object in this order, but would put a separate message last.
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

/** Writes the notes from the time before the log was open. */
export function writeNotes(logger: Logger, notes: readonly Note[]): void {
  for (const { level, message, fields } of notes) logger[level](message, fields)
}

/** Converts a JSON line into the format of zap's console encoder: time, level, caller, message and fields, with tabs between. */
function asConsole(line: string): string {
  const { level, ts, caller, msg, ...fields } = JSON.parse(line) as Record<string, unknown>
  const parts = [ts, level, caller, msg].map((part) => String(part))
  if (Object.keys(fields).length > 0) parts.push(JSON.stringify(fields))
  return `${parts.join('\t')}\n`
}
