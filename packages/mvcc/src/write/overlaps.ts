/**
 * Finds a txn's conflicting writes in O(n log n), at any depth.
 *
 * etcd checks the deletions of a list first, then its nested txns, then its puts. A put conflicts with an earlier write of its key,
 * unless the two are in opposite branches of one txn. So the writes are listed in that order, with each success branch before its
 * failure branch, and each gets a *rank*: its position if the failure branches came first. Swapping the branches reverses exactly the
 * pairs that exclude each other, so a put conflicts with those earlier writes of its key that also have a lower rank.
 */
import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import { type Recursion, SortedRuns, type Task, inSteps, latin1 } from '@etcd-ts/platform'
import { compareKeys } from './key-set.ts'

const WRITES_PER_STEP = 256

interface Write {
  readonly isPut: boolean
  readonly key: string
  /** Empty for a single key. As in etcd, the zero byte of an unbounded range is taken literally here, so the range is empty. */
  readonly end: string
}

/** @throws ApiError `duplicateKey` if the txn may put a key twice, or put a key in a range that it deletes */
export function* checkOverlaps(txn: etcdserverpb.TxnRequest): Task<void> {
  const list = new WriteList()
  yield* inSteps(list.add(txn))
  const { writes, shifts, bounds } = list
  const ranges = bounds.length === 0 ? undefined : new RangeRanks(yield* sorted(bounds))
  const keys = new Map<string, number>()
  for (let i = 0, shift = 0; i < writes.length; i++) {
    const { isPut, key, end } = writes[i]!
    shift += shifts[i]!
    const rank = i + shift
    if (end !== '') ranges!.add(key, end, rank)
    else {
      const lowest = Math.min(keys.get(key) ?? rank, ranges?.lowestAt(key) ?? rank, rank)
      if (isPut && lowest < rank) throw new ApiError('duplicateKey')
      keys.set(key, lowest)
    }
    if ((i + 1) % WRITES_PER_STEP === 0) yield
  }
}

class WriteList {
  readonly writes: Write[] = []
  /** The rank of write `i` is `i` plus the sum of `shifts[0..i]`. */
  readonly shifts = [0]
  /** Both ends of each deleted range. */
  readonly bounds: string[] = [];

  *add({ success, failure }: etcdserverpb.TxnRequest): Recursion {
    const { writes, shifts } = this
    const start = writes.length
    if (success.length > 0) yield this.#addBranch(success)
    const middle = writes.length
    if (failure.length > 0) yield this.#addBranch(failure)
    const end = writes.length
    shifts[start]! += end - middle
    shifts[middle]! -= end - start
    shifts[end]! += middle - start
  }

  *#addBranch(operations: readonly etcdserverpb.RequestOp[]): Recursion {
    for (const { request } of operations) {
      if (request?.case === 'requestDeleteRange')
        yield this.#push({
          isPut: false,
          key: latin1(request.value.key),
          end: latin1(request.value.rangeEnd),
        })
    }
    for (const { request } of operations) if (request?.case === 'requestTxn') yield this.add(request.value)
    for (const { request } of operations)
      if (request?.case === 'requestPut')
        yield this.#push({ isPut: true, key: latin1(request.value.key), end: '' })
  }

  #push(write: Write): void {
    this.writes.push(write)
    this.shifts.push(0)
    if (write.end !== '') this.bounds.push(write.key, write.end)
  }
}

function* sorted(keys: readonly string[]): Task<readonly string[]> {
  const runs = new SortedRuns(compareKeys, Infinity)
  for (let at = 0; at < keys.length; at += WRITES_PER_STEP) {
    yield* runs.add(keys.slice(at, at + WRITES_PER_STEP))
    yield
  }
  return yield* runs.all()
}

/** The lowest rank among the ranges that contain a key: a segment tree whose leaves are the gaps between the sorted bounds. */
class RangeRanks {
  readonly #bounds: readonly string[]
  /** Node `i` has the children `2i` and `2i + 1`. */
  readonly #nodes: Float64Array

  constructor(bounds: readonly string[]) {
    this.#bounds = bounds
    this.#nodes = new Float64Array(2 * (bounds.length + 1)).fill(Infinity)
  }

  /** `from` and `to` must be among the bounds. */
  add(from: string, to: string, rank: number): void {
    for (let low = this.#leafOf(from), high = this.#leafOf(to); low < high; low >>= 1, high >>= 1) {
      if (low % 2 === 1) this.#lower(low++, rank)
      if (high % 2 === 1) this.#lower(--high, rank)
    }
  }

  lowestAt(key: string): number {
    let lowest = Infinity
    for (let node = this.#leafOf(key); node > 0; node >>= 1) lowest = Math.min(lowest, this.#nodes[node]!)
    return lowest
  }

  #lower(node: number, rank: number): void {
    this.#nodes[node] = Math.min(this.#nodes[node]!, rank)
  }

  #leafOf(key: string): number {
    let low = 0
    for (let high = this.#bounds.length; low < high;) {
      const middle = (low + high) >>> 1
      if (this.#bounds[middle]! <= key) low = middle + 1
      else high = middle
    }
    return this.#bounds.length + 1 + low
  }
}
