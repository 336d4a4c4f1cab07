// oxlint-disable-next-line no-restricted-imports -- the log is not part of the member's state
import { closeSync, openSync, statSync, writeSync } from 'node:fs'
import { WITHOUT_WAITING, awaitsReader } from '@etcd-ts/platform'
import { cannotOpen } from './file-sink.ts'

/** A pipe or a terminal, such as `/dev/stdout`. Neither opening it nor writing to it ever waits for its reader. */
export class SpecialFile {
  readonly #path: string
  /** Undefined while a FIFO has had no reader. */
  #fd: number | undefined

  /** @returns undefined if `path` is a file of another kind, or does not exist @throws ConfigError */
  static at(path: string): SpecialFile | undefined {
    try {
      const stats = statSync(path, { throwIfNoEntry: false })
      return stats?.isFIFO() || stats?.isCharacterDevice() ? new SpecialFile(path, stats.isFIFO()) : undefined
    } catch (error) {
      throw cannotOpen(path, error)
    }
  }

  private constructor(path: string, isFifo: boolean) {
    this.#path = path
    try {
      this.#fd = openSync(path, WITHOUT_WAITING)
    } catch (error) {
      if (!isFifo || !awaitsReader(error)) throw error
    }
  }

  /** @returns the number of bytes written @throws a system error; see `awaitsReader` */
  write(bytes: Uint8Array): number {
    return writeSync((this.#fd ??= openSync(this.#path, WITHOUT_WAITING)), bytes)
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd)
  }
}
