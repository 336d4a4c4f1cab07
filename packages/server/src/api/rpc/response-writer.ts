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
import { statusTable, writeVarint } from '@etcd-ts/api'
import { Code, GrpcError, type UnaryCall } from '@etcd-ts/grpc'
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
import { type Borrowed, type Task, endLoan } from '@etcd-ts/platform'
import { HeaderWriter } from './header.ts'
import {
  TxnLayout,
  deleteBodySize,
  fieldSize,
  innerRevision,
  packedBytes,
  numberFieldSize,
  rangeBodySize,
} from './response-sizes.ts'

const TAG_1_BYTES = 0x0a
const TAG_2_BYTES = 0x12
const TAG_3_BYTES = 0x1a
const TAG_2_VARINT = 0x10
const TAG_3_VARINT = 0x18
const TAG_4_VARINT = 0x20

/** The fields `more` and `count`. */
const RANGE_ENDING_BYTES_MAX = 2 + 9

const SCRATCH_BYTES = 64 * 1024
/**
 * A buffer that has grown beyond this is released afterwards, or one large response would hold its memory for good.
 */
const SCRATCH_KEPT_BYTES = 4 * 1024 * 1024

/** A txn's response is encoded in steps if it has more operations, levels or bytes to copy. */
const INLINE_MAX = { operations: 8192, depth: 256, bytes: 16 * 1024 * 1024 }
/** This also bounds the depth of a chunk, which the JSON gateway converts recursively. */
const OPERATIONS_PER_CHUNK = 256
/** The tags and lengths around an operation's response, and the fields of a txn before its first operation. */
const OPERATION_HEAD_BYTES_MAX = 32
/** The largest message that etcd sends. */
const SENT_BYTES_MAX = 2 ** 31 - 1

/** The task that encodes a large response as chunks, or nothing if the writer holds the response. */
export type Unwritten = Task<readonly Uint8Array[]> | void

const operationTags = { range: 0x0a, put: 0x12, deleteRange: 0x1a, txn: 0x22 } as const

/**
 * Encodes responses into a reused buffer: `bytes[0, length)` is valid until the next call. Packed pairs are not
 * copied, so a response that has any consists of chunks, and must be sent with `respondTo`.
 */
export class ResponseWriter implements PairSink {
  readonly #header: HeaderWriter
  /** Work in steps needs a buffer of its own. */
  readonly #another: () => ResponseWriter
  bytes: Borrowed = Buffer.allocUnsafe(SCRATCH_BYTES)
  length = 0
  #at = 0
  /** In a response with packed pairs, the chunks that precede `bytes`. The first is the header. */
  #chunks: Uint8Array[] = []

  constructor(clusterId: bigint, memberId: bigint) {
    this.#header = new HeaderWriter(clusterId, memberId)
    this.#another = () => new ResponseWriter(clusterId, memberId)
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
    this.#beginResult(result, rangeBodySize(result), packedBytes(result), term)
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
    this.#beginResult(result, deleteBodySize(result), packedBytes(result), term)
    this.#writeDeleteBody(result)
    this.length = this.#at
  }

  txn(result: TxnResult, term: number): Unwritten {
    const layout = new TxnLayout(result)
    const isMeasured = layout.measure(INLINE_MAX.operations)
    const { operations, sizes, depth, bodySize, packed } = layout
    if (!isMeasured || depth > INLINE_MAX.depth || bodySize - packed > INLINE_MAX.bytes)
      return this.#another().#txnInSteps(result, layout, term)
    this.#beginResult(result, bodySize, packed, term)
    this.#writeSucceeded(result)
    for (let i = 0; i < operations.length; i++) this.#writeOperation(operations[i]!, sizes[i]!)
    this.length = this.#at
  }

  *#txnInSteps(result: TxnResult, layout: TxnLayout, term: number): Task<readonly Uint8Array[]> {
    while (!layout.measure(OPERATIONS_PER_CHUNK)) yield
    const { operations, sizes, bodySize, packed } = layout
    if (bodySize - packed > SENT_BYTES_MAX)
      throw new GrpcError(
        Code.ResourceExhausted,
        `${statusTable.responseTooLarge.text} (${bodySize} vs. ${SENT_BYTES_MAX})`,
      )
    this.header(result.revision, term)
    this.#cut()
    this.#writeSucceeded(result)
    for (const [i, operation] of operations.entries()) {
      const size =
        OPERATION_HEAD_BYTES_MAX + (operation.kind === 'txn' ? 0 : sizes[i]! - packedBytes(operation))
      if ((i + 1) % OPERATIONS_PER_CHUNK === 0 || this.#at + size > SCRATCH_BYTES) {
        this.#cut()
        yield
      }
      if (size > this.bytes.length) this.bytes = Buffer.allocUnsafe(size)
      this.#writeOperation(operation, sizes[i]!)
    }
    return this.takeChunks()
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
  #beginResult(result: OperationResult, bodySize: number, packed: number, term: number): void {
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

  #writeSucceeded({ succeeded }: TxnResult): void {
    this.#writeNumber(TAG_2_VARINT, succeeded ? 1 : 0)
  }

  /** Of a nested txn, it writes only the fields before its operations. */
  #writeOperation(operation: OperationResult, contentSize: number): void {
    this.bytes[this.#at++] = TAG_3_BYTES
    this.#writeVarint(fieldSize(contentSize))
    this.bytes[this.#at++] = operationTags[operation.kind]
    this.#writeVarint(contentSize)
    this.#writeInnerHeader(operation)
    if (operation.kind === 'range') this.#writeRangeBody(operation)
    else if (operation.kind === 'deleteRange') this.#writeDeleteBody(operation)
    else if (operation.kind === 'txn') this.#writeSucceeded(operation)
    else if (operation.prevKv !== undefined) this.#writeBytes(TAG_2_BYTES, operation.prevKv)
  }

  /** The header of an operation in a txn has only the revision, and that of a nested txn is empty. */
  #writeInnerHeader(operation: OperationResult): void {
    const revision = innerRevision(operation)
    this.bytes[this.#at++] = TAG_1_BYTES
    this.bytes[this.#at++] = numberFieldSize(revision)
    this.#writeNumber(TAG_3_VARINT, revision)
  }
}
