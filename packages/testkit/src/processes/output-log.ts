import type { Readable } from 'node:stream'

interface Waiter {
  readonly pattern: RegExp
  resolve(line: string): void
  reject(error: Error): void
}

/** The output of a process, line by line, and a way to wait for a line. */
export class OutputLog {
  readonly #lines: string[] = []
  readonly #waiters = new Set<Waiter>()
  #endReason: string | undefined

  /** All complete lines so far. */
  get lines(): readonly string[] {
    return this.#lines
  }

  /** The last `count` lines as one text, for messages. */
  tail(count = 20): string {
    return this.#lines.slice(-count).join('\n')
  }

  /** Collects the output of `stream` until it ends. */
  follow(stream: Readable): void {
    let rest = ''
    stream.setEncoding('utf8')
    stream.on('data', (chunk: string) => {
      const parts = (rest + chunk).split('\n')
      rest = parts.pop() ?? ''
      for (const line of parts) this.#add(line)
    })
    stream.on('end', () => {
      if (rest !== '') this.#add(rest)
    })
  }

  /** The first line at or after index `from` that matches, or undefined. */
  find(pattern: RegExp, from = 0): string | undefined {
    return this.#lines.slice(from).find((line) => pattern.test(line))
  }

  /**
   * Resolves with the first matching line at or after index `from`, waiting for it if necessary.
   * @throws if the process exits first, or after `timeoutMs`; the message includes the last lines
   */
  waitFor(pattern: RegExp, options: { from?: number; timeoutMs?: number } = {}): Promise<string> {
    const found = this.find(pattern, options.from)
    if (found !== undefined) return Promise.resolve(found)
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void => {
        waiter.reject(new Error(`no line matches ${String(pattern)}: ${reason}; last lines:\n${this.tail()}`))
      }
      const timeoutMs = options.timeoutMs ?? 30_000
      const timer = setTimeout(() => fail(`waited ${timeoutMs} ms`), timeoutMs)
      const settle = (): void => {
        clearTimeout(timer)
        this.#waiters.delete(waiter)
      }
      const waiter: Waiter = {
        pattern,
        resolve: (line) => {
          settle()
          resolve(line)
        },
        reject: (error) => {
          settle()
          reject(error)
        },
      }
      this.#waiters.add(waiter)
      if (this.#endReason !== undefined) fail(this.#endReason)
    })
  }

  /** Marks the end of the output, and rejects pending waits with `reason`. */
  end(reason: string): void {
    this.#endReason = reason
    for (const waiter of this.#waiters) {
      waiter.reject(
        new Error(`no line matches ${String(waiter.pattern)}: ${reason}; last lines:\n${this.tail()}`),
      )
    }
  }

  /** Accepts lines again after a restart. */
  reopen(): void {
    this.#endReason = undefined
  }

  #add(line: string): void {
    this.#lines.push(line)
    for (const waiter of this.#waiters) {
      if (waiter.pattern.test(line)) waiter.resolve(line)
    }
  }
}
