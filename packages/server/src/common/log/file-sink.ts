// oxlint-disable-next-line no-restricted-imports -- the log is not part of the member's state
import { closeSync, fstatSync, openSync, write, writeSync } from 'node:fs'
import { promisify } from 'node:util'
import { messageOf } from '@etcd-ts/platform'
import { unpooled } from '@etcd-ts/platform/unpooled'
import { ConfigError } from '../config/diagnostics.ts'
import type { Sink } from './sink.ts'

/** Limit on the lines that wait for the disk. Further lines are dropped and counted. */
const QUEUED_BYTES_MAX = 8 * 1024 * 1024
const LINES_PER_WRITE_MAX = 1024
/** Bounds the wait for a write in flight to about one second. */
const FLUSH_ATTEMPTS_MAX = 1000

export interface LogFile {
  readonly fd: number
  /** May replace `fd` with that of a new file. Never rejects. */
  makeRoom?(sizeBytes: number): Promise<void>
  close(): void
}

/** The sinks that have unwritten lines. */
const busySinks = new Set<FileSink>()
const flushAll = (): void => busySinks.forEach((sink) => sink.flush())

/**
 * Appends to a file, which external tools may move or truncate. Unless it is blocking, it uses one thread of the libuv
 * pool at a time, so a frozen disk blocks only that. A line that cannot be written is dropped: a logging failure cannot
 * itself be logged.
 */
export class FileSink implements Sink {
  readonly #file: LogFile
  readonly #onDropped: (lines: number) => void
  readonly #queue: Buffer[] = []
  #queuedBytes = 0
  #dropped = 0
  /** The size of the file before the write in flight, if there is one. */
  #sizeBefore: number | undefined
  #isBlocking = true
  #isClosed = false

  /** @param onDropped receives the number of dropped lines once the disk has caught up */
  constructor(file: LogFile, onDropped: (lines: number) => void) {
    this.#file = file
    this.#onDropped = onDropped
  }

  write(line: string): void {
    if (this.#isClosed) return
    if (this.#queuedBytes >= QUEUED_BYTES_MAX) {
      this.#dropped++
      return
    }
    const bytes = unpooled(Buffer.from(line))
    this.#queue.push(bytes)
    this.#queuedBytes += bytes.length
    if (!busySinks.has(this)) void this.#drain()
    if (this.#isBlocking) this.flush()
  }

  setBlocking(isBlocking: boolean): void {
    this.#isBlocking = isBlocking
  }

  /** Blocks until all lines are in the file. */
  flush(): void {
    const { fd } = this.#file
    const pause = new Int32Array(new SharedArrayBuffer(4))
    try {
      // The callback of the write in flight cannot run now, so only the file shows that it has happened.
      for (let i = 0; i < FLUSH_ATTEMPTS_MAX && fstatSync(fd).size === this.#sizeBefore; i++)
        Atomics.wait(pause, 0, 0, 1)
      this.#sizeBefore = undefined
      if (this.#queue.length > 0) writeSync(fd, this.#take(Infinity))
    } catch {
      // The lines are dropped.
    }
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    if (!busySinks.has(this)) this.#file.close()
  }

  #take(count: number): Buffer {
    const bytes = Buffer.concat(this.#queue.splice(0, count))
    this.#queuedBytes -= bytes.length
    return bytes
  }

  async #drain(): Promise<void> {
    if (busySinks.add(this).size === 1) process.on('exit', flushAll)
    while (this.#queue.length > 0) {
      const lines = this.#queue.slice(0, LINES_PER_WRITE_MAX)
      // The lines stay in the queue meanwhile, where `flush` finds them.
      await this.#file.makeRoom?.(lines.reduce((sum, { length }) => sum + length, 0))
      const bytes = this.#take(lines.length)
      try {
        this.#sizeBefore = fstatSync(this.#file.fd).size
        if (bytes.length > 0) await promisify(write)(this.#file.fd, bytes)
      } catch {
        // The lines are dropped.
      }
      this.#sizeBefore = undefined
    }
    busySinks.delete(this)
    if (busySinks.size === 0) process.off('exit', flushAll)
    const dropped = this.#dropped
    this.#dropped = 0
    if (this.#isClosed) this.#file.close()
    else if (dropped > 0) this.#onDropped(dropped)
  }
}

/** @throws ConfigError */
export function openLogFile(path: string): LogFile {
  try {
    const fd = openSync(path, 'a')
    return { fd, close: () => closeSync(fd) }
  } catch (error) {
    throw cannotOpen(path, error)
  }
}

/** Returns the file that stdout or stderr is redirected to, if any. */
export function redirectedFile(fd: number): LogFile | undefined {
  try {
    return fstatSync(fd).isFile() ? { fd, close: () => undefined } : undefined
  } catch {
    return undefined // the descriptor is closed
  }
}

export function cannotOpen(path: string, error: unknown): ConfigError {
  const reason = /^E[A-Z]+: ([^,]*)/.exec(messageOf(error))?.[1] ?? messageOf(error)
  return new ConfigError(`couldn't open sink "${path}": open ${path}: ${reason}`, { cause: error })
}
