import { joinBytes } from '@etcd-ts/platform/bytes'
import { type Task, runToCompletion } from '@etcd-ts/platform/task'
import { decodeInSteps, isComplex } from './complex-messages.ts'
import { InternalRaftRequest, Request, TxnRequest, type TxnRequestInit } from './generated/etcdserverpb.ts'
import { DecodeError, fieldChunks, next, readLength, readLongTag, skipField } from './wire.ts'

/** The request in a normal log entry: a v3 request, or a v2 request in either of its two encodings. */
export type Proposal =
  | { readonly kind: 'v3'; readonly request: InternalRaftRequest }
  | { readonly kind: 'v2'; readonly request: Request }

const TXN_FIELD = 6
const TXN_TAG = 0x32
const SUCCESS_TAG = 0x12
const FAILURE_TAG = 0x1a
const NESTED_TXN_TAG = 0x22

/** Whether an entry holds a txn that must be decoded in steps. Every release writes the request before the header. */
export function isComplexTxn(data: Uint8Array): boolean {
  return data[0] === TXN_TAG && isComplex(InternalRaftRequest, data)
}

/** Decodes an entry that holds a txn of any depth: whatever has been committed must be applied. @throws DecodeError */
export function decodeTxnEntry(data: Uint8Array): Task<InternalRaftRequest> {
  return decodeInSteps(InternalRaftRequest, data, Infinity)
}

/** Like `decodeProposal`, but leaves the txns within a complex txn empty, so that `--max-txn-ops` bounds the work. */
export function decodeOutline(data: Uint8Array): Proposal {
  if (!isComplexTxn(data)) return decodeProposal(data)
  const txn = TxnRequest.create()
  const end = readLength(data, 1, data.length)
  for (let at = next; at < end;) {
    const tag = readLongTag(data, at, end)
    const stop = skipField(TxnRequest.name, [], tag, data, next, end)
    const branch = tag === SUCCESS_TAG ? txn.success : tag === FAILURE_TAG ? txn.failure : undefined
    if (branch !== undefined && next < stop && data[next] === NESTED_TXN_TAG)
      branch.push({ request: { case: 'requestTxn', value: TxnRequest.create() } })
    else TxnRequest.merge(txn, data, at, stop, 1)
    at = stop
  }
  return { kind: 'v3', request: { ...InternalRaftRequest.decode(data, end), txn } }
}

/** Returns a copy of a txn's entry with more compares and operations at the ends of its lists. */
export function appendToTxn(data: Uint8Array, more: TxnRequestInit): Uint8Array {
  const end = readLength(data, 1, data.length)
  const txn = fieldChunks(TXN_FIELD, [data.subarray(next, end), TxnRequest.encode(more)])
  return joinBytes([...txn, data.subarray(end)])
}

/**
 * Decodes the data of a non-empty normal log entry.
 *
 * Nothing marks the message type, so the v3 type is tried first. Field 2 of a v2 request holds an ASCII method (PUT,
 * POST, DELETE, QGET, SYNC), which is never a valid nested message, so decoding it as v3 always fails. This relies on
 * the decoder rejecting groups, and wrong wire types for known fields.
 *
 * @throws DecodeError if it is neither
 */
export function decodeProposal(data: Uint8Array): Proposal {
  if (beginsWithMethod(data)) return { kind: 'v2', request: Request.decode(data) }
  let request: InternalRaftRequest
  try {
    request = isComplexTxn(data) ? runToCompletion(decodeTxnEntry(data)) : InternalRaftRequest.decode(data)
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    return { kind: 'v2', request: Request.decode(data) }
  }
  return request.v2 === undefined ? { kind: 'v3', request } : { kind: 'v2', request: request.v2 }
}

const ID_TAG = 0x08
const METHOD_TAG = 0x12
const METHODS: ReadonlySet<string> = new Set(['PUT', 'POST', 'DELETE', 'QGET', 'SYNC'])

/** Recognizes the usual prefix of a v2 request, to avoid the cost of a failed v3 decode. */
function beginsWithMethod(data: Uint8Array): boolean {
  if (data[0] !== ID_TAG) return false
  let at = 1
  while ((data[at] ?? 0) >= 0x80) at++
  if (data[at + 1] !== METHOD_TAG) return false
  const methodFrom = at + 3
  return METHODS.has(String.fromCharCode(...data.subarray(methodFrom, methodFrom + (data[at + 2] ?? 0))))
}
