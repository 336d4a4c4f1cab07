import type { DiskFile } from './disk.ts'

const SYNC_EVERY_BYTES = 4 * 1024 * 1024

/**
 * A large file that is synced in parts, each while the next is written. That bounds how long other syncs on the same disk are
 * delayed, and keeps the final sync short. A failed write is reported by a later sync at the latest.
 */
export class BulkFile {
  readonly #file: DiskFile
  readonly #mayBlock: boolean
  /** Buffers whose writes have finished. */
  readonly #spare: Uint8Array[] = []
  #written = Promise.resolve()
  #synced = Promise.resolve()
  #unwrittenBytes = 0
  #unsyncedBytes = 0

  /** @param options `mayBlock` saves copying the bytes, on a thread that serves no requests. Default: false */
  constructor(file: DiskFile, { mayBlock = false }: { readonly mayBlock?: boolean } = {}) {
    this.#file = file
    this.#mayBlock = mayBlock
  }

  /** The caller may reuse `bytes` afterwards. */
  writeAt(bytes: Uint8Array, position: number): void {
    const { length } = bytes
    this.#unsyncedBytes += length
    if (this.#mayBlock) return this.#file.writeAt(bytes, position)
    const spare = this.#spare.pop()
    const copy = spare !== undefined && spare.length >= length ? spare : new Uint8Array(length)
    copy.set(bytes)
    this.#unwrittenBytes += length
    // One at a time, so that the WAL's requests get their turn on the disk's thread.
    this.#written = this.#written.then(async () => {
      await this.#file.writeAsync([copy.subarray(0, length)], position, false)
      this.#unwrittenBytes -= length
      this.#spare.push(copy)
    })
    this.#written.catch(() => undefined) // it may reject before it is awaited
  }

  /** What the disk's free space does not reflect yet. */
  get unwrittenBytes(): number {
    return this.#unwrittenBytes
  }

  /** If true, the writer awaits `startSync` before it goes on. */
  get isSyncDue(): boolean {
    return this.#unsyncedBytes >= SYNC_EVERY_BYTES
  }

  /** Waits for the previous sync, and starts the next. */
  async startSync(): Promise<void> {
    await this.#synced
    await this.#written
    this.#unsyncedBytes = 0
    this.#synced = this.#file.datasync()
    this.#synced.catch(() => undefined) // it may reject before it is awaited
  }

  /** Resolves when all writes are durable. */
  async sync(): Promise<void> {
    await this.startSync()
    await this.#synced
  }

  async close(): Promise<void> {
    // Otherwise the file would be closed after the caller has removed it, and this thread would free all its blocks.
    await Promise.allSettled([this.#written, this.#synced])
    this.#file.close()
  }
}
