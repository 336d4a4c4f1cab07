import type { Database } from 'lmdb'
import { CHECKSUM_BYTES, checksumAt } from '../checksums.ts'
import { type PendingRow, REMOVED } from '../row-batch.ts'

/** Keys and values are raw bytes, read without decoding or copying. */
export type Table = Database<Uint8Array, Uint8Array>

/** A key within a larger buffer. */
class KeySlice {
  bytes: Uint8Array = new Uint8Array(0)
  start = 0
  end = 0
}

/**
 * A value within a larger buffer. It has the fields that lmdb-js reads from the output of an encoder that reuses its
 * buffer.
 */
class ValueSlice {
  readonly buffer: ArrayBufferLike
  readonly view: DataView
  /** The buffer's native address, cached here by lmdb-js. */
  address = 0
  start = 0
  end = 0

  constructor(buffer: ArrayBufferLike) {
    this.buffer = buffer
    this.view = new DataView(buffer)
  }
}

export const keyEncoder = {
  writeKey(key: Uint8Array | KeySlice, target: Uint8Array, at: number): number {
    const isSlice = key instanceof KeySlice
    const bytes = isSlice ? key.bytes : key
    const end = isSlice ? key.end : key.length
    for (let i = isSlice ? key.start : 0; i < end; i++) target[at++] = bytes[i]!
    return at
  },
  readKey(target: Buffer, start: number, end: number): Uint8Array {
    return target.subarray(start, end)
  },
}

/**
 * Passes rows to lmdb-js, which copies each key immediately and each value when its thread writes it. A batch has
 * thousands of rows and blocks the event loop, so nothing is allocated per row.
 */
export class RowWriter {
  readonly #key = new KeySlice()
  #value = new ValueSlice(new ArrayBuffer(0))

  /** Writes the checksum of a put into the room after its value. @returns the checksum */
  seal(bucket: number, row: PendingRow): number {
    const { view, start, end } = this.#valueOf(row)
    const checksum = checksumAt(bucket, view, start - row.keyLength, end)
    view.setUint32(end, checksum, true)
    return checksum
  }

  /** The row's bytes must not change until the promise settles. */
  write(table: Table, row: PendingRow, isSealed: boolean): Promise<boolean> {
    const key = this.#key
    key.bytes = row.bytes
    key.start = row.keyAt
    key.end = row.valueAt
    if (row.valueLength === REMOVED) return table.remove(key as unknown as Uint8Array)
    const value = this.#valueOf(row)
    if (isSealed) value.end += CHECKSUM_BYTES
    return table.put(key as unknown as Uint8Array, value as unknown as Uint8Array)
  }

  #valueOf({ bytes, valueAt, valueLength }: PendingRow): ValueSlice {
    if (this.#value.buffer !== bytes.buffer) this.#value = new ValueSlice(bytes.buffer)
    const value = this.#value
    value.start = bytes.byteOffset + valueAt
    value.end = value.start + valueLength
    return value
  }
}
