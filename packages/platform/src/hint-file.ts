import { type Disk, removeFile } from './disk.ts'

/** A small file that is replaced atomically and without blocking. It is not synced, so a power failure may damage it. */
export class HintFile {
  readonly #disk: Disk
  readonly #path: string
  readonly #onError: (error: unknown) => void
  #text: string | undefined
  #isQueued = false
  #saved = Promise.resolve()

  constructor(disk: Disk, path: string, onError: (error: unknown) => void) {
    this.#disk = disk
    this.#path = path
    this.#onError = onError
  }

  /** Resolves when the latest `save` has succeeded or failed. */
  get saved(): Promise<void> {
    return this.#saved
  }

  /** @param text supersedes any that is still waiting for the disk; undefined removes the file */
  save(text: string | undefined): void {
    this.#text = text
    if (this.#isQueued) return
    this.#isQueued = true
    this.#saved = this.#saved.then(() => this.#write(this.#text)).catch(this.#onError)
  }

  async #write(text: string | undefined): Promise<void> {
    this.#isQueued = false
    this.#text = undefined
    if (text === undefined) return removeFile(this.#disk, this.#path)
    const draft = await this.#disk.openAsync(`${this.#path}.tmp`, 'replace')
    await draft.writeAsync([Buffer.from(text)], 0, false).finally(() => draft.close())
    await this.#disk.renameAsync(draft.path, this.#path)
  }
}
