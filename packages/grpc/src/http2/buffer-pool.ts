import { endLoan } from '@etcd-ts/platform/borrowed'

const SMALLEST_BYTES = 16 * 1024
/** A smaller buffer has its exact size and is not reused, so that a few bytes do not hold `SMALLEST_BYTES`. */
const POOLED_BYTES_MIN = 1024

/**
 * Reuses the buffers in which frames and messages are assembled. Their sizes are powers of two. A buffer belongs to
 * whoever took it; giving it back is optional, and ends the validity of every view into it.
 */
export class BufferPool {
  readonly #bytesMax: number
  /** Weak, so that a full garbage collection frees what a past burst has left. */
  #spares: WeakRef<{ readonly buffers: Buffer[]; bytes: number }> | undefined

  /** @param bytesMax the total size of the unused buffers; with 0, none is reused */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Returns an unused buffer of at least `bytes`, or undefined if there is none of that size. */
  takeSpare(bytes: number): Buffer | undefined {
    const spares = this.#spares?.deref()
    if (spares === undefined) return undefined
    const { buffers } = spares
    const size = sizeFor(bytes)
    // The newest is the most likely to be in the processor's cache.
    for (let i = buffers.length - 1; i >= 0; i--) {
      if (buffers[i]!.length !== size) continue
      spares.bytes -= size
      return buffers.splice(i, 1)[0]
    }
    return undefined
  }

  /** Returns a buffer of at least `bytes`, with arbitrary content. */
  take(bytes: number): Buffer {
    if (bytes < POOLED_BYTES_MIN || bytes > this.#bytesMax / 2) return Buffer.allocUnsafeSlow(bytes)
    return this.takeSpare(bytes) ?? Buffer.allocUnsafeSlow(sizeFor(bytes))
  }

  /** Takes back a buffer of `take` or `takeSpare`, and drops the oldest ones beyond the limit. */
  give(buffer: Buffer): void {
    if (buffer.length < POOLED_BYTES_MIN || buffer.length > this.#bytesMax / 2) return
    endLoan(buffer)
    let spares = this.#spares?.deref()
    if (spares === undefined) this.#spares = new WeakRef((spares = { buffers: [], bytes: 0 }))
    spares.buffers.push(buffer)
    spares.bytes += buffer.length
    while (spares.bytes > this.#bytesMax) spares.bytes -= spares.buffers.shift()!.length
  }
}

function sizeFor(bytes: number): number {
  return bytes <= SMALLEST_BYTES ? SMALLEST_BYTES : 2 ** (32 - Math.clz32(bytes - 1))
}
