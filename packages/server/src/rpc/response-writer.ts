/**
 * Encodes KV responses directly from stored bytes: a key-value pair is copied as it is, never decoded or re-encoded.
 * The field numbers are those of `proto/etcdserverpb/rpc.proto`:
 *
 *     ResponseHeader       1 cluster_id, 2 member_id, 3 revision, 4 raft_term
 *     RangeResponse        1 header, 2 kvs*, 3 more, 4 count
 *     PutResponse          1 header, 2 prev_kv
 *     DeleteRangeResponse  1 header, 2 deleted, 3 prev_kvs*
 *     TxnResponse          1 header, 2 succeeded, 3 responses*: 1 range, 2 put, 3 delete_range, 4 txn
 */
import { sizeOfPayload, sizeOfVarint, writeVarint } from '@etcd-ts/api'
import type { UnaryCall } from '@etcd-ts/grpc'
import {
  type DeleteRangeResult,
  type OperationResult,
  PackedPairs,
  type PairSink,
  type Pairs,
  type PutResult,
  type RangeEnding,
  type RangeResult,
  type TxnResult,
} from '@etcd-ts/mvcc'
import { type Borrowed, endLoan } from '@etcd-ts/platform'
import { HeaderWriter } from './header.ts'

const TAG_1_BYTES = 0x0a
const TAG_2_BYTES = 0x12
const TAG_3_BYTES = 0x1a
const TAG_2_VARINT = 0x10
const TAG_3_VARINT = 0x18
const TAG_4_VARINT = 0x20

/** The fields `more` and `count`. */
const RANGE_ENDING_BYTES_MAX = 2 + 9

const SCRATCH_BYTES = 64 * 1024
/** A buffer that a large response has grown beyond this is released afterwards. */
const SCRATCH_KEPT_BYTES = 4 * 1024 * 1024

function fieldSize(length: number): number {
  return 1 + sizeOfPayload(length)
}

function numberFieldSize(value: number): number {
  return value === 0 ? 0 : 1 + sizeOfVarint(value)
}

function pairsSize(pairs: Pairs): number {
  if (pairs instanceof PackedPairs) return pairs.bytes
  let size = 0
  for (let i = 0; i < pairs.length; i++) size += fieldSize((pairs[i] as Uint8Array).length)
  return size
}

/**
 * Encodes responses into a reused buffer: `bytes[0, length)` is valid until the next call. Packed pairs are not
 * copied, so a response that has any consists of chunks, and must be sent with `respondTo`.
 */
export class ResponseWriter implements PairSink {
  readonly #header: HeaderWriter
  bytes: Borrowed = Buffer.allocUnsafe(SCRATCH_BYTES)
  length = 0
  #at = 0
  /** In a response with packed pairs, the chunks that precede `bytes`. The first is the header. */
  #chunks: Uint8Array[] = []

  constructor(clusterId: bigint, memberId: bigint) {
    this.#header = new HeaderWriter(clusterId, memberId)
  }

  header(revision: number, term: number): void {
    this.#begin(this.#header.size(revision, term))
    this.#writeHeader(revision, term)
    this.length = this.#at
  }

  put(result: PutResult, term: number): void {
    const prev = result.prevKv
    this.#begin(this.#header.size(result.revision, term) + (prev === undefined ? 0 : fieldSize(prev.length)))
    this.#writeHeader(result.revision, term)
    if (prev !== undefined) this.#writeBytes(TAG_2_BYTES, prev)
    this.length = this.#at
  }

  range(result: RangeResult<Pairs>, term: number): void {
    this.#beginResult(result, rangeBodySize(result), term)
    this.#writeRangeBody(result)
    this.length = this.#at
  }

  /** Adds a pair to a range response that was started with `header`. */
  push(pair: Borrowed): void {
    const size = this.#at + fieldSize(pair.length) + RANGE_ENDING_BYTES_MAX
    if (size > this.bytes.length) {
      const written = this.bytes.subarray(0, this.#at)
      this.bytes = Buffer.allocUnsafe(Math.max(size, 2 * written.length))
      this.bytes.set(written)
    }
    this.#writeBytes(TAG_2_BYTES, pair)
  }

  /** Completes a range response after its last `push`. */
  endRange(ending: RangeEnding): void {
    this.#writeRangeEnding(ending)
    this.length = this.#at
  }

  deleteRange(result: DeleteRangeResult, term: number): void {
    this.#beginResult(result, deleteBodySize(result), term)
    this.#writeDeleteBody(result)
    this.length = this.#at
  }

  txn(result: TxnResult, term: number): void {
    this.#beginResult(result, txnBodySize(result), term)
    this.#writeTxnBody(result)
    this.length = this.#at
  }

  /** Sends the response and ends the call. @returns the promise of `UnaryCall.respondChunks` */
  respondTo(call: UnaryCall): Promise<void> {
    if (this.#chunks.length > 0) return call.respondChunks(this.takeChunks())
    call.respond(this.bytes, 0, this.length)
    endLoan(this.bytes, 0, this.length)
    return Promise.resolve()
  }

  /** Returns the response as chunks, which the caller then owns. */
  takeChunks(): readonly Uint8Array[] {
    this.#cut()
    const chunks = this.#chunks
    this.#chunks = []
    return chunks
  }

  #cut(): void {
    if (this.#at > 0) this.#chunks.push(Uint8Array.prototype.slice.call(this.bytes, 0, this.#at))
    this.#at = 0
  }

  /** Writes the header. In a chunked response, it is always a chunk of its own. */
  #beginResult(result: OperationResult, bodySize: number, term: number): void {
    const packed = packedBytes(result)
    this.#begin(this.#header.size(result.revision, term) + bodySize - packed)
    this.#writeHeader(result.revision, term)
    if (packed > 0) this.#cut()
  }

  #begin(size: number): void {
    endLoan(this.bytes, 0, this.#at)
    if (size > this.bytes.length || (this.bytes.length > SCRATCH_KEPT_BYTES && size <= SCRATCH_KEPT_BYTES)) {
      this.bytes = Buffer.allocUnsafe(Math.max(size, SCRATCH_BYTES))
    }
    this.#at = 0
    if (this.#chunks.length > 0) this.#chunks = []
  }

  #writeHeader(revision: number, term: number): void {
    this.#at = this.#header.write(this.bytes, this.#at, revision, term)
  }

  #writeVarint(value: number): void {
    this.#at = writeVarint(this.bytes, this.#at, value)
  }

  #writeNumber(tag: number, value: number): void {
    if (value === 0) return
    this.bytes[this.#at++] = tag
    this.#writeVarint(value)
  }

  #writeBytes(tag: number, value: Uint8Array): void {
    this.bytes[this.#at++] = tag
    this.#writeVarint(value.length)
    this.bytes.set(value, this.#at)
    this.#at += value.length
  }

  #writePairs(tag: number, pairs: Pairs): void {
    if (pairs instanceof PackedPairs) {
      if (pairs.bytes === 0) return
      this.#cut()
      for (const chunk of pairs.finish()) this.#chunks.push(chunk)
    } else for (let i = 0; i < pairs.length; i++) this.#writeBytes(tag, pairs[i] as Uint8Array)
  }

  #writeRangeBody(result: RangeResult<Pairs>): void {
    this.#writePairs(TAG_2_BYTES, result.kvs)
    this.#writeRangeEnding(result)
  }

  #writeRangeEnding({ more, count }: RangeEnding): void {
    this.#writeNumber(TAG_3_VARINT, more ? 1 : 0)
    this.#writeNumber(TAG_4_VARINT, count)
  }

  #writeDeleteBody(result: DeleteRangeResult): void {
    this.#writeNumber(TAG_2_VARINT, result.deleted)
    this.#writePairs(TAG_3_BYTES, result.prevKvs)
  }

  #writeTxnBody(result: TxnResult): void {
    this.#writeNumber(TAG_2_VARINT, result.succeeded ? 1 : 0)
    for (const operation of result.responses) {
      const content = operationContentSize(operation)
      const tag = operationTags[operation.kind]
      this.bytes[this.#at++] = TAG_3_BYTES
      this.#writeVarint(fieldSize(content))
      this.bytes[this.#at++] = tag
      this.#writeVarint(content)
      this.#writeInnerHeader(operation)
      if (operation.kind === 'range') this.#writeRangeBody(operation)
      else if (operation.kind === 'deleteRange') this.#writeDeleteBody(operation)
      else if (operation.kind === 'txn') this.#writeTxnBody(operation)
      else if (operation.prevKv !== undefined) this.#writeBytes(TAG_2_BYTES, operation.prevKv)
    }
  }

  /** The header of an operation in a txn has only the revision, and that of a nested txn is empty. */
  #writeInnerHeader(operation: OperationResult): void {
    const revision = innerRevision(operation)
    this.bytes[this.#at++] = TAG_1_BYTES
    this.bytes[this.#at++] = numberFieldSize(revision)
    this.#writeNumber(TAG_3_VARINT, revision)
  }
}

function innerRevision(operation: OperationResult): number {
  return operation.kind === 'txn' ? 0 : operation.revision
}

function packedBytes(result: OperationResult): number {
  switch (result.kind) {
    case 'range':
      return result.kvs instanceof PackedPairs ? result.kvs.bytes : 0
    case 'put':
      return 0
    case 'deleteRange':
      return result.prevKvs instanceof PackedPairs ? result.prevKvs.bytes : 0
    case 'txn': {
      let bytes = 0
      for (const response of result.responses) bytes += packedBytes(response)
      return bytes
    }
  }
}

const operationTags = { range: 0x0a, put: 0x12, deleteRange: 0x1a, txn: 0x22 } as const

function rangeBodySize(result: RangeResult<Pairs>): number {
  return pairsSize(result.kvs) + (result.more ? 2 : 0) + numberFieldSize(result.count)
}

function deleteBodySize(result: DeleteRangeResult): number {
  return numberFieldSize(result.deleted) + pairsSize(result.prevKvs)
}

/** Returns the size of a response whose header has only the revision, which is the size that etcd logs. */
export function responseSize(result: OperationResult): number {
  return operationContentSize(result) + (result.kind === 'txn' ? numberFieldSize(result.revision) : 0)
}

function operationContentSize(operation: OperationResult): number {
  const header = fieldSize(numberFieldSize(innerRevision(operation)))
  switch (operation.kind) {
    case 'range':
      return header + rangeBodySize(operation)
    case 'put':
      return header + (operation.prevKv === undefined ? 0 : fieldSize(operation.prevKv.length))
    case 'deleteRange':
      return header + deleteBodySize(operation)
    case 'txn':
      return header + txnBodySize(operation)
  }
}

function txnBodySize(result: TxnResult): number {
  let size = result.succeeded ? 2 : 0
  for (const operation of result.responses) size += fieldSize(fieldSize(operationContentSize(operation)))
  return size
}
