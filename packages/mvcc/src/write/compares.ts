import { etcdserverpb } from '@etcd-ts/api'
import type { Limits, Task } from '@etcd-ts/platform'
import { CREATED, MAIN, VERSION } from '../index/key-table.ts'
import type { NumberField } from '../index/leaf-numbers.ts'
import { checkNumbers } from '../index/leaf-ranges.ts'
import { toBound } from '../read/range.ts'
import { collectedRows } from '../rows/cold-rows.ts'
import { KeyValueReader } from '../rows/key-value.ts'
import type { Rows } from '../rows/rows.ts'
import { Pace } from './pace.ts'

const { CompareResult, CompareTarget } = etcdserverpb
/** Checking this many fields in the index costs about as much as other work on one row. */
const NUMBERS_PER_ROW = 16
const EMPTY = new Uint8Array(0)
const reader = new KeyValueReader()

export interface CompareView {
  readonly rows: Rows
  readonly current: number
  readonly limits: Limits
}

/** The branches that a txn and the txns nested in it take. */
export interface Path {
  /** Whether each of those txns has succeeded, in execution order. */
  readonly outcomes: readonly boolean[]
  /** The number of compares that were evaluated. */
  readonly compares: number
  /** In execution order: a nested txn is followed by the operations of its branch. */
  readonly operations: readonly etcdserverpb.RequestOp[]
}

/** Evaluates the compares along the path that `request` takes. Nested compares also see the state before the txn. */
export function* choosePath(request: etcdserverpb.TxnRequest, view: CompareView): Task<Path> {
  const pace = new Pace(view.limits)
  const outcomes: boolean[] = []
  const operations: etcdserverpb.RequestOp[] = []
  const pending: etcdserverpb.RequestOp[] = []
  let compares = 0
  for (let txn: etcdserverpb.TxnRequest | undefined = request; txn !== undefined;) {
    let succeeded = true
    for (let i = 0; succeeded && i < txn.compare.length; i++, compares++) {
      if (pace.isDue()) yield
      const compare = txn.compare[i]!
      const readsOneRow = compare.rangeEnd.length === 0 && fieldOf(compare.target) === undefined
      const wait = readsOneRow ? view.rows.waitForKey(compare.key, view.current) : undefined
      if (wait !== undefined) yield wait
      succeeded =
        compare.rangeEnd.length === 0 ? holdsForKey(compare, view, pace) : yield* holdsForRange(compare, view)
      pace.addRange(compare.rangeEnd)
    }
    outcomes.push(succeeded)
    const branch = succeeded ? txn.success : txn.failure
    for (let i = branch.length - 1; i >= 0; i--) pending.push(branch[i]!)
    for (txn = undefined; txn === undefined && pending.length > 0;) {
      const operation = pending.pop()!
      operations.push(operation)
      if (operation.request?.case === 'requestTxn') txn = operation.request.value
    }
    if (txn !== undefined && pace.isDue()) yield
  }
  return { outcomes, compares, operations }
}

function holdsForKey(compare: etcdserverpb.Compare, { rows, current }: CompareView, pace: Pace): boolean {
  const { index } = rows
  const id = index.find(compare.key)
  if (id === 0 || !index.findLiveAt(id, current)) return holdsWithoutKeys(compare)
  const holds = holdsFor(compare, givenNumber(compare), rows, id, index.main, index.sub, true)
  if (compare.target === CompareTarget.VALUE || compare.target === CompareTarget.LEASE)
    pace.addBytes(reader.valueLength)
  return holds
}

/** Whether a compare holds for all keys of its range. */
function* holdsForRange(
  compare: etcdserverpb.Compare,
  { rows, current, limits: { rowsPerStep } }: CompareView,
): Task<boolean> {
  const { index } = rows
  const { result, rangeEnd } = compare
  const given = givenNumber(compare)
  const field = fieldOf(compare.target)
  const test = testOf(result)
  let isEmpty = true
  for (let from: Uint8Array | undefined = compare.key; from !== undefined;) {
    if (field !== undefined) {
      const checked = checkNumbers(
        index,
        from,
        rangeEnd,
        current,
        field,
        given,
        test,
        NUMBERS_PER_ROW * rowsPerStep,
      )
      if (!checked.havePassed) return false
      isEmpty &&= checked.isEmpty
      if (checked.next !== from) {
        from = checked.next
        yield
        continue
      }
    }
    from = index.collectPart(from, rangeEnd, current, rowsPerStep)
    const { ids, mains, subs } = index
    const compared = field === undefined ? collectedRows(index) : undefined
    for (let i = 0; i < ids.length; i++) {
      const wait = compared && rows.cold.waitFor(compared, i)
      if (wait !== undefined) yield wait
      if (!holdsFor(compare, given, rows, ids[i]!, mains[i]!, subs[i]!, false)) return false
    }
    isEmpty &&= ids.length === 0
    if (from !== undefined) yield
  }
  return isEmpty ? holdsWithoutKeys(compare) : true
}

function fieldOf(target: etcdserverpb.CompareTarget): NumberField | undefined {
  switch (target) {
    case CompareTarget.VERSION:
      return VERSION
    case CompareTarget.CREATE:
      return CREATED
    case CompareTarget.MOD:
      return MAIN
    default:
      return undefined
  }
}

function holdsWithoutKeys(compare: etcdserverpb.Compare): boolean {
  if (compare.target === CompareTarget.VALUE) return false
  return testOf(compare.result)(-sign(givenNumber(compare)))
}

/** Evaluates a compare at revision (main, sub). `given` is from `givenNumber`; `keep` caches the row for reuse. */
function holdsFor(
  compare: etcdserverpb.Compare,
  given: number,
  rows: Rows,
  id: number,
  main: number,
  sub: number,
  keep: boolean,
): boolean {
  let difference = 0
  switch (compare.target) {
    case CompareTarget.VERSION:
      difference = sign(rows.versionOf(id, main, sub) - given)
      break
    case CompareTarget.CREATE:
      difference = sign(rows.createdOf(id, main, sub) - given)
      break
    case CompareTarget.MOD:
      difference = sign(main - given)
      break
    case CompareTarget.VALUE: {
      const value = compare.targetUnion?.case === 'value' ? compare.targetUnion.value : EMPTY
      const row = rows.peek(id, main, sub, keep)
      reader.read(row)
      difference = Buffer.compare(row.subarray(reader.valueAt, reader.valueAt + reader.valueLength), value)
      break
    }
    case CompareTarget.LEASE: {
      reader.read(rows.peek(id, main, sub, keep))
      const { lease } = reader
      const other = compare.targetUnion?.case === 'lease' ? compare.targetUnion.value : 0n
      difference = lease < other ? -1 : lease > other ? 1 : 0
      break
    }
  }
  return testOf(compare.result)(difference)
}

function sign(difference: number): number {
  return difference < 0 ? -1 : difference > 0 ? 1 : 0
}

/** Returns the operand of a numeric compare, or 0 if the operand is for a different target. */
function givenNumber({ target, targetUnion }: etcdserverpb.Compare): number {
  switch (target) {
    case CompareTarget.VERSION:
      return targetUnion?.case === 'version' ? toBound(targetUnion.value) : 0
    case CompareTarget.CREATE:
      return targetUnion?.case === 'createRevision' ? toBound(targetUnion.value) : 0
    case CompareTarget.MOD:
      return targetUnion?.case === 'modRevision' ? toBound(targetUnion.value) : 0
    case CompareTarget.LEASE:
      return targetUnion?.case === 'lease' ? toBound(targetUnion.value) : 0
    default:
      return 0
  }
}

/** Returns the predicate of a compare, as a function of the stored value minus the operand. */
function testOf(result: etcdserverpb.CompareResult): (difference: number) => boolean {
  switch (result) {
    case CompareResult.EQUAL:
      return (difference) => difference === 0
    case CompareResult.NOT_EQUAL:
      return (difference) => difference !== 0
    case CompareResult.GREATER:
      return (difference) => difference > 0
    case CompareResult.LESS:
      return (difference) => difference < 0
    default:
      return () => true
  }
}
