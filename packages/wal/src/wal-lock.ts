import { join } from 'node:path'
import { DirectoryInUseError, type DirectoryLock, type Disk } from '@etcd-ts/platform'
import { type SegmentName, listSegments } from './segment.ts'

/**
 * Excludes other writers from a WAL, with the same kind of lock that etcd takes on its segments. Every writer needs
 * the newest segment, so that lock decides. The previous segment stays locked too, against a process that listed the
 * directory just before a cut.
 *
 * Acquire it before modifying anything in a data directory, and pass it to `Wal.create` or `Wal.open`.
 */
export class WalLock {
  readonly #disk: Disk
  readonly #dir: string
  readonly #isShared: boolean
  /** By sequence number. */
  readonly #held = new Map<number, DirectoryLock>()

  /**
   * @param dir need not exist or contain a WAL
   * @param options `isShared` is for a process that only reads the WAL. Default: false
   * @throws DirectoryInUseError
   */
  constructor(disk: Disk, dir: string, { isShared = false }: { readonly isShared?: boolean } = {}) {
    this.#disk = disk
    this.#dir = dir
    this.#isShared = isShared
    try {
      this.addNewest()
    } catch (error) {
      this.release()
      throw error
    }
  }

  /** Locks the newest segments, including any that another process has created since. @throws DirectoryInUseError */
  addNewest(): void {
    const segments = this.#newest()
    for (const { sequence, name } of segments) {
      if (!this.#held.has(sequence)) this.add(sequence, join(this.#dir, name))
    }
    if (this.#newest().at(-1)?.name !== segments.at(-1)?.name) throw this.#inUse()
  }

  /** Locks a segment, under its final or its temporary name. @throws DirectoryInUseError */
  add(sequence: number, path: string): void {
    const lock = this.#disk.lockFile(path, { call: 'fcntl', isShared: this.#isShared })
    if (lock === undefined) throw this.#inUse()
    // A blank file that has been removed may have had this number.
    this.#held.get(sequence)?.release()
    this.#held.set(sequence, lock)
  }

  releaseBefore(sequence: number): void {
    for (const [held, lock] of this.#held) {
      if (held >= sequence) continue
      lock.release()
      this.#held.delete(held)
    }
  }

  release(): void {
    this.releaseBefore(Infinity)
  }

  #newest(): SegmentName[] {
    return this.#disk.stat(this.#dir)?.kind === 'directory'
      ? listSegments(this.#disk, this.#dir).slice(-2)
      : []
  }

  #inUse(): DirectoryInUseError {
    return new DirectoryInUseError(this.#dir, 'another member')
  }
}
