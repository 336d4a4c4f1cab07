import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import { type KeyRange, type Reading, deletedRange, mayChange, readDeletedPairs } from './late-reads.ts'
import { isLarge } from './leaf-ranges.ts'
import type { LeaseIndex } from './lease-index.ts'
import type { OperationCounts } from './operation-counts.ts'
import { readRangeInSteps } from './range.ts'
import type { OperationResult, TxnResult } from './results.ts'
import type { Rows } from './rows.ts'
import type { WriteTxn } from './write-txn.ts'

/** Which branch of a txn runs, and of each txn nested in that branch, in order. */
export interface Path {
  readonly succeeded: boolean
  /** How many of its own compares were evaluated. */
  readonly compares: number
  readonly operations: readonly etcdserverpb.RequestOp[]
  readonly nested: readonly Path[]
}

/** What a txn sees of the store before it does anything. */
export interface TxnView {
  readonly rows: Rows
  readonly leases: LeaseIndex
  readonly current: number
  readonly compacted: number
  readonly rowsPerStep: number
  readonly counts: OperationCounts
}

/** A response that is completed after the txn. */
interface LateResponse {
  readonly responses: OperationResult[]
  readonly at: number
  readonly range: etcdserverpb.RangeRequest
  /** @param after the revision of the store after the txn */
  read(after: number): Task<OperationResult>
}

/** Does the operations of a txn that may write, once they have been checked. */
export class TxnRun {
  readonly #path: Path
  readonly #txn: WriteTxn
  readonly #view: TxnView
  readonly #readsLater: boolean
  #late: LateResponse[] | undefined
  /** Of the first range at the top level that could not be read. */
  rangeError: ApiError | undefined

  /** @param readsLater whether large reads are left for later, where that gives the same result */
  constructor(path: Path, txn: WriteTxn, view: TxnView, readsLater: boolean) {
    this.#path = path
    this.#txn = txn
    this.#view = view
    this.#readsLater = readsLater
  }

  write(): Task<TxnResult> {
    return this.#run(this.#path)
  }

  /** @returns steps that complete the result of `write`; undefined if it is complete */
  unread(result: TxnResult): Reading<TxnResult> | undefined {
    const late = this.#late
    return late === undefined
      ? undefined
      : { ranges: late.map(({ range }) => range), steps: complete(result, late) }
  }

  *#run(path: Path): Task<TxnResult> {
    const { succeeded, operations, nested } = path
    const txn = this.#txn
    const responses: OperationResult[] = []
    let next = 0
    for (let i = 0; i < operations.length; i++) {
      const operation = operations[i]!
      const inner = operation.request
      switch (inner?.case) {
        case 'requestPut':
          responses.push(txn.put(inner.value))
          break
        case 'requestDeleteRange':
          if (inner.value.prevKv && this.#isWorthLeaving(inner.value))
            yield* this.#deleteMany(operation, inner.value, responses)
          else responses.push(yield* txn.deleteRange(inner.value))
          break
        case 'requestTxn':
          responses.push(yield* this.#run(nested[next++]!))
          break
        case 'requestRange': {
          const error = path === this.#path ? rangeError(inner.value, this.#view) : undefined
          if (error !== undefined) this.rangeError ??= error
          else if (this.#isWorthLeaving(inner.value)) yield* this.#readMany(operation, inner.value, responses)
          else responses.push(yield* txn.range(inner.value))
          break
        }
        case undefined: // refused before it was proposed
          break
      }
    }
    return { kind: 'txn', revision: txn.revision, succeeded, responses }
  }

  #isWorthLeaving(range: KeyRange): boolean {
    const { rows, rowsPerStep } = this.#view
    return this.#readsLater && isLarge(rows.index, range, rowsPerStep)
  }

  *#deleteMany(
    operation: etcdserverpb.RequestOp,
    request: etcdserverpb.DeleteRangeRequest,
    responses: OperationResult[],
  ): Task<void> {
    const { rows, current, rowsPerStep } = this.#view
    const { isChangedBefore } = this.#changesAround(operation, request)
    const result = yield* this.#txn.deleteRange({ ...request, prevKv: isChangedBefore })
    const at = responses.push(result) - 1
    if (isChangedBefore) return
    const range = deletedRange(request)
    this.#leave({
      responses,
      at,
      range,
      *read() {
        return { ...result, prevKvs: yield* readDeletedPairs(range, current, rows, rowsPerStep) }
      },
    })
  }

  /** The history has the state before a txn and the one after it, but none in between. */
  *#readMany(
    operation: etcdserverpb.RequestOp,
    request: etcdserverpb.RangeRequest,
    responses: OperationResult[],
  ): Task<void> {
    const { rows, current, compacted, rowsPerStep } = this.#view
    const { isChangedBefore, isChangedAfter } = this.#changesAround(operation, request)
    if (isChangedBefore && isChangedAfter) {
      responses.push(yield* this.#txn.range(request))
      return
    }
    const { revision } = this.#txn
    const at = responses.push({ kind: 'range', revision, count: 0, more: false, kvs: [] }) - 1
    this.#leave({
      responses,
      at,
      range: request,
      *read(after) {
        const main = isChangedBefore ? after : current
        return { ...(yield* readRangeInSteps(request, rows, main, compacted, rowsPerStep)), revision }
      },
    })
  }

  /** Whether other operations of the txn may change a range before `operation`, and after it. */
  #changesAround(operation: etcdserverpb.RequestOp, range: KeyRange) {
    const all = operationsOf(this.#path)
    const at = all.indexOf(operation)
    return {
      isChangedBefore: mayChange(all.slice(0, at), range),
      isChangedAfter: mayChange(all.slice(at + 1), range),
    }
  }

  #leave(response: LateResponse): void {
    this.#late ??= []
    this.#late.push(response)
  }
}

function* complete(result: TxnResult, late: readonly LateResponse[]): Task<TxnResult> {
  for (const response of late) response.responses[response.at] = yield* response.read(result.revision)
  return result
}

/** All operations that run, in their order, with those of nested txns in place of these. */
function operationsOf({ operations, nested }: Path): etcdserverpb.RequestOp[] {
  let next = 0
  return operations.flatMap((operation) =>
    operation.request?.case === 'requestTxn' ? operationsOf(nested[next++]!) : operation,
  )
}

/** A negative revision is no way to ask for the newest one here, as it is in a range by itself. */
export function rangeError(
  { revision }: etcdserverpb.RangeRequest,
  { current, compacted }: TxnView,
): ApiError | undefined {
  if (revision === 0n) return undefined
  if (revision > current) return new ApiError('futureRevision')
  return revision < compacted ? new ApiError('compacted') : undefined
}
