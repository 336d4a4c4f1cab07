/** The encoded sizes of KV responses. `response-writer.ts` has their layout. */
import { sizeOfPayload, sizeOfVarint } from '@etcd-ts/api'
import {
  type DeleteRangeResult,
  type OperationResult,
  PackedPairs,
  type Pairs,
  type RangeResult,
  type TxnResult,
} from '@etcd-ts/mvcc'

export function fieldSize(length: number): number {
  return 1 + sizeOfPayload(length)
}

export function numberFieldSize(value: number): number {
  return value === 0 ? 0 : 1 + sizeOfVarint(value)
}

function pairsSize(pairs: Pairs): number {
  if (pairs instanceof PackedPairs) return pairs.bytes
  let size = 0
  for (let i = 0; i < pairs.length; i++) size += fieldSize((pairs[i] as Uint8Array).length)
  return size
}

type SingleResult = Exclude<OperationResult, TxnResult>

export function innerRevision(operation: OperationResult): number {
  return operation.kind === 'txn' ? 0 : operation.revision
}

export function packedBytes(result: SingleResult): number {
  switch (result.kind) {
    case 'range':
      return result.kvs instanceof PackedPairs ? result.kvs.bytes : 0
    case 'put':
      return 0
    case 'deleteRange':
      return result.prevKvs instanceof PackedPairs ? result.prevKvs.bytes : 0
  }
}

export function rangeBodySize(result: RangeResult<Pairs>): number {
  return pairsSize(result.kvs) + (result.more ? 2 : 0) + numberFieldSize(result.count)
}

export function deleteBodySize(result: DeleteRangeResult): number {
  return numberFieldSize(result.deleted) + pairsSize(result.prevKvs)
}

/** Returns the size of a response whose header has only the revision, which is the size that etcd logs. */
export function responseSize(result: OperationResult): number {
  if (result.kind !== 'txn') return operationContentSize(result)
  const layout = new TxnLayout(result)
  layout.measure(Infinity)
  return fieldSize(numberFieldSize(result.revision)) + layout.bodySize
}

function operationContentSize(operation: SingleResult): number {
  const header = fieldSize(numberFieldSize(innerRevision(operation)))
  switch (operation.kind) {
    case 'range':
      return header + rangeBodySize(operation)
    case 'put':
      return header + (operation.prevKv === undefined ? 0 : fieldSize(operation.prevKv.length))
    case 'deleteRange':
      return header + deleteBodySize(operation)
  }
}

/** Measures each operation in a txn's response once, at any depth. */
export class TxnLayout {
  /** In the order of the response: a nested txn is followed by its operations. */
  readonly operations: OperationResult[] = []
  /** The content size of each operation. */
  readonly sizes: number[] = []
  bodySize = 0
  /** The part of `bodySize` that is packed pairs. */
  packed = 0
  depth = 1
  readonly #open: { readonly txn: TxnResult; readonly position: number; next: number; size: number }[]

  constructor(txn: TxnResult) {
    this.#open = [{ txn, position: -1, next: 0, size: 0 }]
  }

  /** Measures up to `count` more operations. @returns whether the layout is complete */
  measure(count: number): boolean {
    const open = this.#open
    for (; count > 0 && open.length > 0; count--) {
      const innermost = open[open.length - 1]!
      const { responses, succeeded } = innermost.txn
      if (innermost.next < responses.length) {
        this.#add(responses[innermost.next++]!)
        continue
      }
      open.pop()
      const bodySize = innermost.size + (succeeded ? 2 : 0)
      if (open.length === 0) this.bodySize = bodySize
      else this.#setSize(innermost.position, fieldSize(0) + bodySize)
    }
    return open.length === 0
  }

  #add(operation: OperationResult): void {
    const position = this.operations.push(operation) - 1
    this.sizes.push(0)
    if (operation.kind === 'txn')
      this.depth = Math.max(this.depth, this.#open.push({ txn: operation, position, next: 0, size: 0 }))
    else {
      this.packed += packedBytes(operation)
      this.#setSize(position, operationContentSize(operation))
    }
  }

  #setSize(position: number, size: number): void {
    this.sizes[position] = size
    this.#open[this.#open.length - 1]!.size += fieldSize(fieldSize(size))
  }
}
