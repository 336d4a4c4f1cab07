/** The uptime and stream IDs of aged programs. The test sets them through one file, and each process reports to another. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isMainThread } from 'node:worker_threads'

const STREAM_ID_MAX = 2 ** 31 - 1
const SYNC_INTERVAL_MS = 200

/** Unlike `performance.now()`, this is the same in all processes, so that a restart does not reset the uptime. */
const hostMs = (): number => Number(process.hrtime.bigint()) / 1e6

export class ProcessAge {
  readonly #directory: string
  #settings = { offsetMs: 0, streamIdMin: 0 }
  #syncedMs = -Infinity
  #exhaustedConnections = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  /** For the test: all clocks jump to `uptimeMs` and run on, and every connection, open or future, skips to its last stream IDs. */
  set({ uptimeMs, streamsLeft }: { uptimeMs: number; streamsLeft: number }): void {
    this.#write('settings', { offsetMs: uptimeMs - hostMs(), streamIdMin: STREAM_ID_MAX - 2 * streamsLeft })
  }

  /** For the test: an uptime that the process has recently read, and how many of its connections have used the last stream ID. */
  reportOf(pid: number): { uptimeMs: number; exhaustedConnections: number } {
    return JSON.parse(this.#lastLine(`${pid}`))
  }

  uptimeMs(): number {
    const nowMs = hostMs()
    // A timer of a closed client may fire after the test has removed the directory.
    if (nowMs > this.#syncedMs + SYNC_INTERVAL_MS && existsSync(this.#directory)) {
      this.#syncedMs = nowMs
      this.#settings = JSON.parse(this.#lastLine('settings'))
      const uptimeMs = Math.floor(nowMs + this.#settings.offsetMs)
      if (isMainThread)
        this.#write(`${process.pid}`, { uptimeMs, exhaustedConnections: this.#exhaustedConnections })
    }
    return nowMs + this.#settings.offsetMs
  }

  streamIdAfter(id: number): number {
    if (id === STREAM_ID_MAX) this.#exhaustedConnections++
    return Math.max(id + 2, this.#settings.streamIdMin)
  }

  #write(name: string, value: object): void {
    appendFileSync(join(this.#directory, name), `${JSON.stringify(value)}\n`)
  }

  #lastLine(name: string): string {
    return readFileSync(join(this.#directory, name), 'utf8').split('\n').at(-2)!
  }
}
