/**
 * By format. Clients see the chunks of a bbolt file as the responses of Snapshot. Those of rows are larger, because each
 * costs two messages between threads and a write to a socket.
 */
export const CHUNK_BYTES = { bbolt: 128 * 1024, rows: 512 * 1024 } as const

/** Cuts the bytes of an export into chunks of equal length. */
export class ChunkWriter {
  readonly #chunkBytes: number
  readonly #spare: ArrayBuffer[]
  #chunk: Uint8Array
  #at = 0
  /** Completed chunks, which the caller removes. */
  readonly full: Uint8Array[] = []

  /** @param spare a pool of buffers of `chunkBytes` to reuse */
  constructor(chunkBytes: number, spare: ArrayBuffer[]) {
    this.#chunkBytes = chunkBytes
    this.#spare = spare
    this.#chunk = this.#newChunk()
  }

  #newChunk(): Uint8Array {
    const memory = this.#spare.pop()
    return new Uint8Array(memory ?? Buffer.allocUnsafeSlow(this.#chunkBytes).buffer)
  }

  append(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length;) {
      const length = Math.min(bytes.length - from, this.#chunkBytes - this.#at)
      this.#chunk.set(length === bytes.length ? bytes : bytes.subarray(from, from + length), this.#at)
      this.#advance(length)
      from += length
    }
  }

  /** Appends zeros, which must fit in the current chunk. */
  pad(length: number): void {
    this.#chunk.fill(0, this.#at, this.#at + length)
    this.#advance(length)
  }

  #advance(length: number): void {
    this.#at += length
    if (this.#at < this.#chunkBytes) return
    this.full.push(this.#chunk)
    this.#chunk = this.#newChunk()
    this.#at = 0
  }

  end(): void {
    if (this.#at > 0) this.full.push(this.#chunk.subarray(0, this.#at))
    this.#at = 0
  }
}
