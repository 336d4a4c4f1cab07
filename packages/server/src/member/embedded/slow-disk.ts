import { type Clock, type DiskFile, type OpenMode, SystemDisk } from '@etcd-ts/platform'

/** A disk that skips fsync and instead delays each sync by a configurable time. */
export class SlowDisk extends SystemDisk {
  readonly #clock: Clock
  #delayMs = 0
  #change = new AbortController()

  constructor(clock: Clock) {
    super({ isSynced: false })
    this.#clock = clock
  }

  /** Sets the delay of later syncs. Syncs that are already waiting complete immediately. */
  setDelay(delayMs: number): void {
    this.#delayMs = delayMs
    this.#change.abort()
    this.#change = new AbortController()
  }

  override open(path: string, mode: OpenMode, permissions?: number): DiskFile {
    const file = super.open(path, mode, permissions)
    const datasync = file.datasync.bind(file)
    file.datasync = async () => {
      if (this.#delayMs > 0) await this.#clock.sleep(this.#delayMs, this.#change.signal)
      await datasync()
    }
    const write = file.writeAsync.bind(file)
    file.writeAsync = async (chunks, position, isSynced) => {
      const writeMs = await write(chunks, position, false)
      if (isSynced) await file.datasync()
      return writeMs
    }
    return file
  }
}
