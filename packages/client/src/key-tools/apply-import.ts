import { etcdserverpb } from '@etcd-ts/api'
import type { EtcdError } from '../etcd/errors.ts'
import { excerpt, FileError } from './json-objects.ts'
import { type Change, compare, isAsWanted, type Plan, planImport } from './plan-import.ts'
import { foundBy, getOperation, halvesOf, isTooLarge, repeatableTxn, type Target } from './requests.ts'

const { CompareResult, CompareTarget } = etcdserverpb

/** What became of a change. `conflict`: the key was modified after the plan, and has been left alone. */
export type Settled = Change['type'] | 'conflict'

export interface ApplyOptions {
  /** Whether to write the changes that have `isNewer`. */
  readonly withNewer: boolean
  /** Ends the import, with the signal's reason, once the transaction in flight has finished. */
  readonly signal: AbortSignal
  readonly onSettled: (change: Change, result: Settled) => void
  /** Called with the number of the file's keys so far. The import waits for it. */
  readonly onKeys: (done: number) => void | Promise<void>
}

/** A transaction of an import has failed. None was sent after it. */
export class ImportError extends Error {
  override readonly name = 'ImportError'
  /** If its `outcome` is unknown, either all of `changes` were made or none. */
  override readonly cause: EtcdError
  readonly changes: readonly Change[]

  constructor(cause: EtcdError, changes: readonly Change[]) {
    super(cause.message)
    this.cause = cause
    this.changes = changes
  }
}

/**
 * Makes the changes of a plan, each on the condition that its key is still as the plan saw it. Only one transaction
 * is in flight, so a failure leaves no gaps.
 *
 * @throws FileError, before any change, if an entry is too large; ImportError; the errors of `planImport`
 */
export async function applyImport(plan: Plan, options: ApplyOptions): Promise<void> {
  await checkLargest(plan)
  let writing = Promise.resolve()
  try {
    // The next part is compared while this one is being written.
    for await (const { changes, done } of planImport(plan)) {
      await writing
      options.signal.throwIfAborted()
      for (const change of changes) if (change.type === 'expired') options.onSettled(change, 'expired')
      const chosen = changes.filter(
        ({ type, isNewer }) => type !== 'expired' && (options.withNewer || !isNewer),
      )
      writing = write(plan.target, chosen, options).then(() => options.onKeys(done))
      writing.catch(() => undefined) // it is awaited later
    }
  } finally {
    await writing
  }
}

/** Tests the member's size limit with the largest put, in a branch that is never executed. */
async function checkLargest(plan: Plan): Promise<void> {
  const { largest } = plan.file
  if (largest === undefined) return
  const { key, value, line } = largest
  try {
    const [change] = await compare(plan, [largest])
    if (change === undefined) return
    // Every mod revision is above -1. The compare and the read make this as large as the real transaction.
    const targetUnion = { case: 'modRevision', value: -1n } as const
    await repeatableTxn(plan.target, {
      compare: [{ key, target: CompareTarget.MOD, result: CompareResult.GREATER, targetUnion }],
      success: [getOperation(key)],
      failure: [operationOf(change)],
    })
  } catch (error) {
    if (!isTooLarge(error)) throw error
    const limit = 'exceeds --max-request-bytes of the member or the client'
    throw new FileError(line, `${excerpt(key)} with its value of ${value.length} bytes ${limit}`)
  }
}

async function write(target: Target, changes: readonly Change[], options: ApplyOptions): Promise<void> {
  if (changes.length === 0) return
  const { onSettled } = options
  let response: etcdserverpb.TxnResponse
  try {
    response = await repeatableTxn(target, {
      compare: changes.map(unchanged),
      success: changes.map(operationOf),
      failure: changes.map(({ key }) => getOperation(key)),
    })
  } catch (cause) {
    const error = cause as EtcdError
    const isExpired = error.reason === 'leaseNotFound'
    if (isExpired && changes.length === 1) return onSettled(changes[0]!, 'expired')
    // An oversized response leaves the outcome unknown, but the conditions make the halves safe to send.
    const canSplit = changes.length > 1 && (isTooLarge(error) || (isExpired && error.outcome === 'failed'))
    if (!canSplit) throw new ImportError(error, changes)
    for (const half of halvesOf(changes)) await write(target, half, options)
    return
  }
  if (response.succeeded) return changes.forEach((change) => onSettled(change, change.type))
  const left: Change[] = []
  for (const [i, change] of changes.entries()) {
    const now = foundBy(response.responses[i]!)
    if (now?.modRevision === change.stored?.modRevision) left.push(change)
    // An earlier attempt, or an earlier run of the same plan, may have made the change.
    else onSettled(change, isAsWanted(now, change.wanted) ? change.type : 'conflict')
  }
  await write(target, left, options)
}

/** A missing key has mod revision 0. */
function unchanged({ key, stored }: Change): etcdserverpb.CompareInit {
  const targetUnion = { case: 'modRevision', value: BigInt(stored?.modRevision ?? 0) } as const
  return { key, target: CompareTarget.MOD, result: CompareResult.EQUAL, targetUnion }
}

function operationOf({ key, wanted }: Change): etcdserverpb.RequestOpInit {
  return wanted === undefined
    ? { request: { case: 'requestDeleteRange', value: { key } } }
    : { request: { case: 'requestPut', value: { key, value: wanted.value, lease: wanted.lease } } }
}
