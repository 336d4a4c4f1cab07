import { withoutUrlPasswords } from '@etcd-ts/api'
import { type LogLevel, logLevels } from '../config/log-settings.ts'
import type { LogFields, Logger } from './logger.ts'

/** The logger of an application that embeds a member. `console` satisfies this interface. */
export interface ProgramLogger {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
}

/** Forwards lines at `level` and above to the application's logger. `panic` and `fatal` are mapped to `error`. */
export function loggerInto(target: ProgramLogger, level: LogLevel): Logger {
  const isEnabled = (of: LogLevel): boolean => logLevels.indexOf(of) >= logLevels.indexOf(level)
  const writer = (of: LogLevel, into: keyof ProgramLogger): Logger['info'] =>
    isEnabled(of) ? (message, fields = {}) => target[into](message, redacted(fields)) : () => undefined
  const logger: Logger = {
    debug: writer('debug', 'debug'),
    info: writer('info', 'info'),
    warn: writer('warn', 'warn'),
    error: writer('error', 'error'),
    panic: writer('panic', 'error'),
    fatal: writer('fatal', 'error'),
    isEnabled,
    child: () => logger,
  }
  return logger
}

function redacted(fields: LogFields): LogFields {
  const shown = (value: unknown): unknown =>
    typeof value === 'string' ? withoutUrlPasswords(value) : Array.isArray(value) ? value.map(shown) : value
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, shown(value)]))
}
