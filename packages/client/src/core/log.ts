/** Receives the client's log lines. `console`, pino and winston all fit. */
export interface Logger {
  info(message: string): unknown
  warn(message: string): unknown
}

/** Writes to the application's logger. Nothing that the logger does affects the client. */
export class Log {
  readonly #logger: Logger | undefined

  /** @param logger anything else is ignored, such as `logger: true` in options that are shared with a web framework */
  constructor(logger?: Logger) {
    this.#logger = typeof logger?.warn === 'function' ? logger : undefined
  }

  /** For what the application cannot notice in any other way. Without a logger, it goes to the console. */
  warn(text: string): void {
    write(this.#logger ?? console, 'warn', text)
  }

  /** For what the client handles, or also reports as an error. Without a logger, it is dropped. */
  event(level: keyof Logger, text: string): void {
    if (this.#logger !== undefined) write(this.#logger, level, text)
  }
}

function write(logger: Logger, level: keyof Logger, text: string): void {
  new Promise((resolve) => resolve(logger[level](`etcd-ts: ${text}`))).catch(() => undefined)
}
