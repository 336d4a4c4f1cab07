// oxlint-disable-next-line no-restricted-imports -- the log is not part of the member's state
import {
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  fstatSync,
  mkdirSync,
  open,
  openSync,
  write,
} from 'node:fs'
// oxlint-disable-next-line no-restricted-imports -- as above
import { readdir, rename, stat, unlink } from 'node:fs/promises'
import { basename, dirname, extname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { promisify } from 'node:util'
import { createGzip } from 'node:zlib'
import type { Clock } from '@etcd-ts/platform'
import type { LogRotation } from '../config/log-settings.ts'
import { type LogFile, cannotOpen } from './file-sink.ts'
import { fileTime, parseFileTime } from './zap-time.ts'

const writeAsync = promisify(write)

const MEGABYTE = 1024 * 1024
const DAY_MS = 86_400_000
const COMPRESSED = '.gz'

/**
 * A log file with size-based rotation. A full file is renamed to `NAME-2006-01-02T15-04-05.000.EXT`. Rotated files
 * are optionally compressed, and deleted by count and age. Names and settings match lumberjack's, so an existing etcd
 * log directory keeps working.
 */
export class RotatingFile implements LogFile {
  readonly #path: string
  readonly #settings: LogRotation
  readonly #clock: Clock
  readonly #bytesMax: number
  #fd: number
  #cleaning: Promise<void> = Promise.resolve()
  #closed = false

  /** @throws ConfigError if the file cannot be opened */
  constructor(path: string, settings: LogRotation, clock: Clock) {
    this.#path = path
    this.#settings = settings
    this.#clock = clock
    this.#bytesMax = settings.sizeMegabytesMax * MEGABYTE
    try {
      mkdirSync(dirname(path), { recursive: true, mode: 0o755 })
      this.#fd = openSync(path, 'a', 0o600)
    } catch (error) {
      throw cannotOpen(path, error)
    }
    this.#clean()
  }

  get fd(): number {
    return this.#fd
  }

  /**
   * Rotates and writes on the thread pool. No other method may be called until it has finished.
   *
   * @returns the number of bytes written
   * @throws a system error (as a rejection)
   */
  async append(bytes: Uint8Array): Promise<number> {
    await this.makeRoom(bytes.length)
    const { bytesWritten } = await writeAsync(this.#fd, bytes)
    return bytesWritten
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    closeSync(this.#fd)
  }

  /** Resolves when pending compression and deletion have finished. */
  cleaned(): Promise<void> {
    return this.#cleaning
  }

  async makeRoom(sizeBytes: number): Promise<void> {
    const old = this.#fd
    try {
      const { size, mode } = fstatSync(old)
      if (size === 0 || size + sizeBytes <= this.#bytesMax) return
      await rename(this.#path, this.#freeBackupPath())
      this.#fd = await promisify(open)(this.#path, 'a', mode & 0o777)
    } catch {
      return // continue with the large file; the next line tries again
    }
    closeSync(old)
    this.#clean()
  }

  #freeBackupPath(): string {
    const { prefix, extension } = this.#nameParts()
    for (let wallMs = this.#clock.wallMs(); ; wallMs++) {
      const time = fileTime(wallMs, this.#settings.localTime)
      const path = join(dirname(this.#path), `${prefix}${time}${extension}`)
      if (!existsSync(path) && !existsSync(path + COMPRESSED)) return path
    }
  }

  #nameParts(): { prefix: string; extension: string } {
    const extension = extname(this.#path)
    return { prefix: `${basename(this.#path, extension)}-`, extension }
  }

  /** Cleanups run one at a time. Errors are ignored, because the next cleanup retries whatever is left. */
  #clean(): void {
    const { ageDaysMax, backupsMax, compress } = this.#settings
    if (ageDaysMax === 0 && backupsMax === 0 && !compress) return
    this.#cleaning = this.#cleaning.then(() => this.#removeAndCompress()).catch(() => undefined)
  }

  async #removeAndCompress(): Promise<void> {
    const { ageDaysMax, backupsMax, compress } = this.#settings
    const backups = await this.#listBackups()
    const oldest = ageDaysMax === 0 ? -Infinity : this.#clock.wallMs() - ageDaysMax * DAY_MS
    for (const [index, backup] of backups.entries()) {
      const path = join(dirname(this.#path), backup.name)
      const surplus = backupsMax > 0 && index >= backupsMax
      if (surplus || backup.wallMs < oldest) await unlink(path)
      else if (compress && !backup.name.endsWith(COMPRESSED)) await compressFile(path)
    }
  }

  /** Newest first. */
  async #listBackups(): Promise<{ name: string; wallMs: number }[]> {
    const { prefix, extension } = this.#nameParts()
    const backups: { name: string; wallMs: number }[] = []
    for (const name of await readdir(dirname(this.#path))) {
      const plain = name.endsWith(COMPRESSED) ? name.slice(0, -COMPRESSED.length) : name
      if (!plain.startsWith(prefix) || !plain.endsWith(extension)) continue
      const time = plain.slice(prefix.length, plain.length - extension.length)
      const wallMs = parseFileTime(time, this.#settings.localTime)
      if (wallMs !== undefined) backups.push({ name, wallMs })
    }
    return backups.sort((a, b) => b.wallMs - a.wallMs)
  }
}

/** Syncs a temporary file and renames it, so that a power failure never replaces the original with a truncated archive. */
async function compressFile(path: string): Promise<void> {
  const { mode } = await stat(path)
  const partial = `${path}${COMPRESSED}.partial`
  await pipeline(
    createReadStream(path),
    createGzip(),
    createWriteStream(partial, { mode: mode & 0o777, flush: true }),
  )
  await rename(partial, path + COMPRESSED)
  await unlink(path)
}
