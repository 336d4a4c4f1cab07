import { Fifo } from '@etcd-ts/platform/fifo'

/**
 * A chunk of at least this size counts with the whole buffer that it keeps alive, but only once. An event that a
 * thousand watchers share would otherwise fill the budget with memory that was never allocated. A smaller chunk counts
 * with its length.
 */
const SHARED_BYTES_MIN = 1024
/** The memory of a small chunk beyond its bytes. */
const CHUNK_BYTES = 128
/** Smaller holders count in `smallHoldersBytes`, and are not candidates for `largestBytes`. */
const LARGE_BYTES_MIN = 1024 * 1024

/** A stream's queue, a socket's backlog or a reservation. */
export interface Holder {
  /** What it keeps alive, shared or not. Only `UnsentBytes` changes it. */
  heldBytes: number
}

/** Measures the memory of a server's unsent responses. A buffer that many streams wait to send counts once. */
export class UnsentBytes {
  totalBytes = 0
  /** What all holders that are not large keep alive. Here a shared buffer counts for each of them. */
  smallHoldersBytes = 0
  readonly #references = new Map<ArrayBufferLike, number>()
  readonly #large = new Set<Holder>()
  /** Undefined after a large holder has changed. */
  #largestBytes: number | undefined
  readonly #onReleased: (bytes: number) => void

  constructor(onReleased: (bytes: number) => void) {
    this.#onReleased = onReleased
  }

  /** What the largest holder keeps alive, or 0 if none is large. */
  get largestBytes(): number {
    return (this.#largestBytes ??= [...this.#large].reduce(
      (most, { heldBytes }) => Math.max(most, heldBytes),
      0,
    ))
  }

  /** The memory that queuing these chunks would add. */
  costOf(chunks: readonly Uint8Array[]): number {
    let bytes = 0
    for (const chunk of chunks)
      if (chunk.length < SHARED_BYTES_MIN || !this.#references.has(chunk.buffer)) bytes += chunk.length
    return bytes
  }

  /** @param bytes negative when they have been sent or dropped */
  count(holder: Holder, bytes: number): void {
    this.#resize(holder, bytes)
    this.#add(bytes)
  }

  retain(holder: Holder, buffer: ArrayBufferLike): void {
    const references = this.#references.get(buffer) ?? 0
    this.#references.set(buffer, references + 1)
    this.#resize(holder, buffer.byteLength)
    if (references === 0) this.#add(buffer.byteLength)
  }

  release(holder: Holder, buffer: ArrayBufferLike): void {
    const references = this.#references.get(buffer)! - 1
    this.#resize(holder, -buffer.byteLength)
    if (references > 0) this.#references.set(buffer, references)
    else {
      this.#references.delete(buffer)
      this.#add(-buffer.byteLength)
    }
  }

  #add(bytes: number): void {
    this.totalBytes += bytes
    if (bytes < 0) this.#onReleased(-bytes)
  }

  #resize(holder: Holder, bytes: number): void {
    const wasLarge = holder.heldBytes >= LARGE_BYTES_MIN
    if (!wasLarge) this.smallHoldersBytes -= holder.heldBytes
    holder.heldBytes += bytes
    const isLarge = holder.heldBytes >= LARGE_BYTES_MIN
    if (!isLarge) this.smallHoldersBytes += holder.heldBytes
    if (isLarge) this.#large.add(holder)
    else if (wasLarge) this.#large.delete(holder)
    else return
    this.#largestBytes = undefined
  }
}

/** The chunks that one stream has yet to send, in order. They count as `UnsentBytes` while they are here. */
export class UnsentChunks implements Holder {
  heldBytes = 0
  readonly #unsent: UnsentBytes | undefined
  readonly #chunks = new Fifo<Uint8Array>()
  /** The buffer of each large chunk. A run of chunks from one buffer retains it once. */
  readonly #buffers = new Fifo<ArrayBufferLike>()

  /** @param unsent undefined where there is no budget */
  constructor(unsent: UnsentBytes | undefined) {
    this.#unsent = unsent
  }

  get first(): Uint8Array | undefined {
    return this.#chunks.first
  }

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk)
    if (chunk.length < SHARED_BYTES_MIN) return this.#unsent?.count(this, chunk.length + CHUNK_BYTES)
    if (chunk.buffer !== this.#buffers.last) this.#unsent?.retain(this, chunk.buffer)
    this.#buffers.push(chunk.buffer)
  }

  dropFirst(): void {
    const { length } = this.#chunks.shift()!
    if (length < SHARED_BYTES_MIN) return this.#unsent?.count(this, -length - CHUNK_BYTES)
    const buffer = this.#buffers.shift()!
    if (buffer !== this.#buffers.first) this.#unsent?.release(this, buffer)
  }

  clear(): void {
    while (this.#chunks.size > 0) this.dropFirst()
  }
}
