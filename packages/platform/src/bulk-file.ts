import type { DiskFile } from './disk.ts'

const SYNC_EVERY_BYTES = 4 * 1024 * 1024

/**
 * A large file that is synced in parts, each while the next is written. That bounds how long other syncs on the same disk are
 * delayed, and keeps the final sync short. Its methods throw what those of the file throw.
 */
export class BulkFile {
  readonly #file: DiskFile
  #synced = Promise.resolve()
  #unsyncedBytes = 0

  constructor(file: DiskFile) {
    this.#file = file
  }

  writeAt(bytes: Uint8Array, position: number): void {
    this.#file.writeAt(bytes, position)
    this.#unsyncedBytes += bytes.length
  }

  /** If true, the writer awaits `startSync` before it goes on. */
  get isSyncDue(): boolean {
    return this.#unsyncedBytes >= SYNC_EVERY_BYTES
  }

  /** Waits for the previous sync, and starts the next. */
  async startSync(): Promise<void> {
    await this.#synced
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
    await this.#synced.catch(() => undefined)
    this.#file.close()
  }
}
