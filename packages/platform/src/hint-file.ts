import { type Disk, removeFile } from './disk.ts'
import { writeDurably } from './durable.ts'

/** A small file that is replaced atomically and in the background. A member keeps serving if that fails. */
export class HintFile {
  readonly #disk: Disk
  readonly #path: string
  readonly #onError: (error: unknown) => void
  readonly #isSynced: boolean
  #text: string | undefined
  #isQueued = false
  #saved = Promise.resolve()

  /** @param options `isSynced: false` is for a file whose loss in a power failure needs no operator. Default: true */
  constructor(disk: Disk, path: string, onError: (error: unknown) => void, { isSynced = true } = {}) {
    this.#isSynced = isSynced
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
    if (this.#isSynced) return writeDurably(this.#disk, this.#path, Buffer.from(text))
    const draft = await this.#disk.openAsync(`${this.#path}.tmp`, 'replace')
    await draft.writeAsync([Buffer.from(text)], 0, false).finally(() => draft.close())
    await this.#disk.renameAsync(draft.path, this.#path)
  }
}
