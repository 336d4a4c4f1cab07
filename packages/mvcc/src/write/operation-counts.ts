import type { etcdserverpb } from '@etcd-ts/api'
import type { Path } from './compares.ts'

/**
 * Counts the operations of writes and txns as etcd's metrics do: each compare and each read of a previous pair is a
 * range. The store only increments the fields. Stand-alone ranges are counted by the caller, because they may take
 * several attempts.
 */
export interface OperationCounts {
  ranges: number
  puts: number
  deletes: number
  /** Groups of more than one operation. A writing txn has two groups: its checks and its operations. */
  txns: number
  /** The total size of the keys and values that were put. */
  putBytes: number
}

export function noOperations(): OperationCounts {
  return { ranges: 0, puts: 0, deletes: 0, txns: 0, putBytes: 0 }
}

export function countPut(counts: OperationCounts, request: etcdserverpb.PutRequest): void {
  counts.puts++
  if (!readsPrevious(request)) return
  counts.ranges++
  counts.txns++
}

export function countDelete(counts: OperationCounts, request: etcdserverpb.DeleteRangeRequest): void {
  counts.deletes++
  if (!request.prevKv) return
  counts.ranges++
  counts.txns++
}

export function countRanges(counts: OperationCounts, ranges: number): void {
  counts.ranges += ranges
  if (ranges > 1) counts.txns++
}

/** Returns the number of ranges that a txn reads before it writes. */
export function checksOf({ compares, operations }: Path): number {
  let ranges = compares
  for (const { request } of operations)
    if (request?.case === 'requestPut' && readsPrevious(request.value)) ranges++
  return ranges
}

/** Counts the operations of a txn that has passed its checks. */
export function countOperations(counts: OperationCounts, path: Path): void {
  const before = counts.ranges + counts.puts + counts.deletes
  addOperations(counts, path)
  if (counts.ranges + counts.puts + counts.deletes - before > 1) counts.txns++
}

function addOperations(counts: OperationCounts, { operations }: Path): void {
  for (const { request } of operations) {
    if (request?.case === 'requestRange') counts.ranges++
    else if (request?.case === 'requestPut') {
      counts.puts++
      if (readsPrevious(request.value)) counts.ranges++
    } else if (request?.case === 'requestDeleteRange') {
      counts.deletes++
      if (request.value.prevKv) counts.ranges++
    }
  }
}

function readsPrevious({ prevKv, ignoreValue, ignoreLease }: etcdserverpb.PutRequest): boolean {
  return prevKv || ignoreValue || ignoreLease
}
