import type { LogFields, Logger } from '../../../common/log/index.ts'

/** A logger that stores its lines. */
export class LogLines implements Logger {
  readonly lines: { readonly message: string; readonly fields: LogFields }[] = []

  debug(): void {
    // No test inspects these.
  }

  info(message: string, fields: LogFields = {}): void {
    this.lines.push({ message, fields })
  }

  warn(message: string, fields: LogFields = {}): void {
    this.lines.push({ message, fields })
  }

  error(message: string, fields: LogFields = {}): void {
    this.lines.push({ message, fields })
  }

  panic(message: string, fields: LogFields = {}): void {
    this.lines.push({ message, fields })
  }

  fatal(message: string, fields: LogFields = {}): void {
    this.lines.push({ message, fields })
  }

  isEnabled(): boolean {
    return true
  }

  child(): Logger {
    return this
  }

  /** Number of lines with a message. */
  count(message: string): number {
    return this.lines.filter((line) => line.message === message).length
  }
}
