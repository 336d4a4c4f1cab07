import { etcdserverpb } from '@etcd-ts/api'
import type { EtcdError } from '../etcd/errors.ts'
import { getOperation, isDenied, isTooLarge, repeatableTxn } from '../history/requests.ts'
import { operationOf, type Skip, writeEdits } from '../history/write-edits.ts'
import { excerpt, FileError } from './json-objects.ts'
import { type Change, compare, currentRevision, type Plan, planImport } from './plan-import.ts'

const { CompareResult, CompareTarget } = etcdserverpb

/** What became of a change. */
export type Settled = Change['type'] | Skip

export interface ApplyOptions {
  /** Whether to write the changes that have `isNewer`. */
  readonly withNewer: boolean
  /** Ends the import, with the signal's reason, once the transaction in flight has finished. */
  readonly signal: AbortSignal
  /** Called with the revision just before the first write. Unlike the plan's, it has what was written during the review. */
  readonly onStart?: (revision: number) => void
  /** @param wasFound whether the change had been made already */
  readonly onSettled: (change: Change, result: Settled, wasFound: boolean) => void
  /** Called with the number of the file's keys so far. The import waits for it. */
  readonly onKeys: (done: number) => void | Promise<void>
}

/**
 * Makes the changes of a plan, each on the condition that its key is still as the plan saw it. Only one transaction
 * is in flight, so a failure leaves no gaps.
 *
 * @throws FileError, before any change, if an entry is too large; WriteError; the errors of `planImport`
 */
export async function applyImport(plan: Plan, options: ApplyOptions): Promise<void> {
  await checkLargest(plan)
  let hasStarted = false
  let writing = Promise.resolve()
  try {
    // The next part is compared while this one is being written.
    for await (const { changes, done } of planImport(plan)) {
      await writing
      options.signal.throwIfAborted()
      const chosen: Change[] = []
      for (const change of changes) {
        if (change.type === 'expired' || change.type === 'denied')
          options.onSettled(change, change.type, false)
        else if (options.withNewer || !change.isNewer) chosen.push(change)
      }
      if (!hasStarted && chosen.length > 0) {
        hasStarted = true
        options.onStart?.(await currentRevision(plan.target, chosen[0]!.key))
      }
      writing = writeEdits(plan.target, chosen, (change, result) => {
        const wasFound = result === 'found'
        options.onSettled(change, wasFound || result === 'written' ? change.type : result, wasFound)
      }).then(() => options.onKeys(done))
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
    if (isDenied(error)) return // the key will be skipped
    // The key needs no room if an earlier run has written it.
    const isFull = (error as EtcdError).reason === 'prefixQuotaExceeded'
    if (isFull && (await compare({ ...plan, revision: 0 }, [largest])).length === 0) return
    if (!isTooLarge(error)) throw error
    const limit = 'exceeds --max-request-bytes of the member or the client'
    throw new FileError(line, `${excerpt(key)} with its value of ${value.length} bytes ${limit}`)
  }
}
