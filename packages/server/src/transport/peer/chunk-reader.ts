import { type Borrowed, allocateShortLived } from '@etcd-ts/platform'
import { ProtocolError } from './message-check.ts'

const NOTHING = new Uint8Array(0)
/** Enough for any entry under the default `--max-request-bytes`, which is then copied only once. */
const FIRST_CARRY_BYTES = 2 * 1024 * 1024

/**
 * Reads fields of known length from a stream that arrives in arbitrary chunks. Fields are views into the chunks; only
 * a field that spans chunks is copied.
 *
 * The caller invokes `need(count)`. If it returns true, the caller must consume exactly `count` bytes from `bytes` at
 * `at`. Otherwise it waits for the next `push`.
 */
export class ChunkReader {
  bytes: Borrowed = NOTHING
  at = 0
  /** Whether `bytes` is such a copy, which the caller may keep. Otherwise it is valid only as long as the chunk. */
  isCopy = false
  #end = 0
  /** Remainder of the chunk that completed a spanning field. */
  #rest: Uint8Array = NOTHING
  #carry: Uint8Array = NOTHING
  #carriedBytes = 0
  #wantedBytes = 0

  /** Call only after `need` has returned false. `chunk` must not change until `need` returns false again. */
  push(chunk: Borrowed): void {
    if (this.#carriedBytes === 0) {
      this.#show(chunk)
      return
    }
    const missingBytes = this.#wantedBytes - this.#carriedBytes
    if (chunk.length < missingBytes) {
      this.#append(chunk)
      return
    }
    this.#append(chunk.subarray(0, missingBytes))
    this.#rest = chunk.subarray(missingBytes)
    this.#carriedBytes = 0
    this.#show(this.#carry.subarray(0, this.#wantedBytes))
    this.isCopy = true
    this.#carry = NOTHING
  }

  /** Whether the next `count` bytes are available, contiguously, at `bytes[at]`. */
  need(count: number): boolean {
    if (this.#end - this.at >= count) return true
    if (this.at === this.#end && this.#rest.length > 0) {
      this.#show(this.#rest)
      this.#rest = NOTHING
      if (this.#end >= count) return true
    }
    this.#wantedBytes = count
    if (this.at < this.#end) {
      this.#append(this.bytes.subarray(this.at, this.#end))
      this.#show(NOTHING)
    }
    return false
  }

  /** Reads a big-endian uint64. Requires a successful `need(8)`. @throws ProtocolError if the value exceeds `max` */
  takeUint64(max: number): number {
    const { bytes, at } = this
    this.at = at + 8
    const high = readUint32(bytes, at)
    const value = high * 4_294_967_296 + readUint32(bytes, at + 4)
    if (value > max) throw new ProtocolError(`rafthttp: error limit exceeded (${value} > ${max})`)
    return value
  }

  takeRest(): Uint8Array {
    const rest = this.at < this.#end ? this.bytes.subarray(this.at, this.#end) : this.#rest
    this.#rest = NOTHING
    this.#show(NOTHING)
    return rest
  }

  #show(bytes: Uint8Array): void {
    this.bytes = bytes
    this.isCopy = false
    this.at = 0
    this.#end = bytes.length
  }

  /** Grows with the bytes received, so that a length prefix alone cannot force a large allocation. */
  #append(part: Uint8Array): void {
    const neededBytes = this.#carriedBytes + part.length
    if (neededBytes > this.#carry.length) {
      const capacity = Math.max(neededBytes, 2 * this.#carry.length, FIRST_CARRY_BYTES)
      const grown = allocateShortLived(Math.min(capacity, this.#wantedBytes))
      grown.set(this.#carry.subarray(0, this.#carriedBytes))
      this.#carry = grown
    }
    this.#carry.set(part, this.#carriedBytes)
    this.#carriedBytes = neededBytes
  }
}

function readUint32(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] ?? 0) << 24) |
      ((bytes[at + 1] ?? 0) << 16) |
      ((bytes[at + 2] ?? 0) << 8) |
      (bytes[at + 3] ?? 0)) >>>
    0
  )
}
