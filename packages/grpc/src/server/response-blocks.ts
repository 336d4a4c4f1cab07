import { encodeGrpcMessage } from '../call/grpc-message.ts'
import { encodeBinary } from '../call/metadata.ts'
import { Code, type Status } from '../call/status.ts'
import { fieldBytesMax, writeIndexedField, writePlainField } from '../http2/hpack/encoder.ts'
import { STATIC_COUNT } from '../http2/hpack/static-table.ts'

export type Pair = readonly [name: string, value: string]

const CONTENT_TYPE: Pair = ['content-type', 'application/grpc']
const STATUS_OK: Pair = ['grpc-status', '0']
/** The static table's index for `:status: 200`, encoded. */
const HTTP_OK = 0x88

function block(write: (out: Buffer) => number): Uint8Array {
  const out = Buffer.alloc(256)
  return Uint8Array.prototype.slice.call(out, 0, write(out))
}

function indexed(index: number): number {
  return 0x80 | (STATIC_COUNT + index)
}

// Invariant: the peer's dynamic table holds only what these blocks insert, first `content-type` and then
// `grpc-status: 0`. `okHeaders` is indexed by the number of entries inserted so far.
const okHeaders = [
  block((out) => ((out[0] = HTTP_OK), writeIndexedField(out, 1, ...CONTENT_TYPE))),
  Uint8Array.of(HTTP_OK, indexed(1)),
  Uint8Array.of(HTTP_OK, indexed(2)),
] as const
const plainHeaders = block((out) => ((out[0] = HTTP_OK), writePlainField(out, 1, ...CONTENT_TYPE)))
const newOkTrailers = block((out) => writeIndexedField(out, 0, ...STATUS_OK))
const indexedOkTrailers = Uint8Array.of(indexed(1))

/** OK trailers that do not depend on the state of the dynamic table. */
export const plainOkTrailers = block((out) => writePlainField(out, 0, ...STATUS_OK))

/**
 * Precomputed response header blocks of one connection. Nearly every response has the same headers and trailers,
 * which HPACK indexing reduces to two bytes and one byte. Blocks must be sent in the order in which they were taken.
 */
export class ResponseBlocks {
  #held: 0 | 1 | 2 = 0
  #usesTable = true

  /** Stops using the dynamic table, because the peer's may be too small for our two entries. */
  disableTable(): void {
    this.#usesTable = false
  }

  takeHeaders(): Uint8Array {
    if (!this.#usesTable) return plainHeaders
    const headers = okHeaders[this.#held]
    if (this.#held === 0) this.#held = 1
    return headers
  }

  takeOkTrailers(): Uint8Array {
    if (!this.#usesTable || this.#held === 0) return plainOkTrailers
    if (this.#held === 2) return indexedOkTrailers
    this.#held = 2
    return newOkTrailers
  }
}

/** Encodes a block that neither references nor modifies the dynamic table. */
export function plainBlock(pairs: readonly Pair[]): Uint8Array {
  let size = 0
  for (const [name, value] of pairs) size += fieldBytesMax(name, value)
  const out = Buffer.allocUnsafe(size)
  let at = 0
  for (const [name, value] of pairs) at = writePlainField(out, at, name, value)
  return out.subarray(0, at)
}

export function headerPairs(httpStatus: number): Pair[] {
  return [[':status', String(httpStatus)], CONTENT_TYPE]
}

export function statusPairs(status: Status): Pair[] {
  const pairs: Pair[] = [['grpc-status', String(status.code)]]
  if (status.message !== '') pairs.push(['grpc-message', encodeGrpcMessage(status.message)])
  if (status.details !== undefined && status.code !== Code.Ok)
    pairs.push(['grpc-status-details-bin', encodeBinary(status.details)])
  return pairs
}
