/** The conditional writes of an import or an undo. A conflict or a rejection affects only its own key. */
import { compareBytes, etcdserverpb, type mvccpb } from '@etcd-ts/api'
import type { EtcdError, Reason } from '../etcd/errors.ts'
import { foundBy, getOperation, halvesOf, isTooLarge, repeatableTxn, type TxnTarget } from './requests.ts'

const { CompareResult, CompareTarget } = etcdserverpb

type Content = Pick<mvccpb.KeyValue, 'value' | 'lease'>

export interface Edit {
  readonly key: Uint8Array
  /** Undefined for a deletion. */
  readonly wanted: Content | undefined
  /** The state that the key must still have; undefined if it must not exist. */
  readonly stored: Pick<mvccpb.KeyValue, 'modRevision'> | undefined
}

/** Why a key was left alone: it has been modified, its lease does not exist, or the member rejected the write. */
export type Skip = 'conflict' | 'expired' | 'denied' | 'tooLarge'

/** `found`: the edit had been made already, by an earlier attempt, an earlier run or another client. */
export type EditResult = 'written' | 'found' | Skip

const SKIPS: Partial<Record<Reason, Skip>> = { leaseNotFound: 'expired', permissionDenied: 'denied' }

/** A transaction has failed for a reason other than one of its keys. None was sent after it. */
export class WriteError<Item extends Edit = Edit> extends Error {
  override readonly name = 'WriteError'
  /** If its `outcome` is unknown, either all of `edits` were made or none. */
  override readonly cause: EtcdError
  readonly edits: readonly Item[]

  constructor(cause: EtcdError, edits: readonly Item[]) {
    super(cause.message)
    this.cause = cause
    this.edits = edits
  }
}

/**
 * Makes the edits in one transaction, or in several if it has to find the keys that the member rejects.
 *
 * @param onResult called once for each edit, as soon as its result is certain
 * @throws WriteError
 */
export async function writeEdits<Item extends Edit>(
  target: TxnTarget,
  edits: readonly Item[],
  onResult: (edit: Item, result: EditResult, rejection?: EtcdError) => void,
): Promise<void> {
  if (edits.length === 0) return
  let response: etcdserverpb.TxnResponse
  try {
    response = await repeatableTxn(target, {
      compare: edits.map(unchanged),
      success: edits.map(operationOf),
      failure: edits.map(({ key }) => getOperation(key)),
    })
  } catch (cause) {
    const error = cause as EtcdError
    if (error.reason === 'prefixQuotaExceeded' && error.outcome === 'failed') {
      // The puts count against the limit even if an earlier run has made them, so that their conditions fail.
      const success = edits.map(({ key }) => getOperation(key))
      const reads = await repeatableTxn(target, { success }).catch(() => undefined)
      const left = reads === undefined ? edits : unsettled(edits, reads, onResult)
      if (left.length < edits.length) return writeEdits(target, left, onResult)
    }
    const skip = isTooLarge(error) ? 'tooLarge' : SKIPS[error.reason]
    // An oversized response leaves the outcome unknown, but the conditions make the halves safe to send.
    const canContinue = error.outcome === 'failed' || (skip === 'tooLarge' && edits.length > 1)
    if (skip === undefined || !canContinue) throw new WriteError(error, edits)
    if (edits.length === 1) return onResult(edits[0]!, skip, error)
    for (const half of halvesOf(edits)) await writeEdits(target, half, onResult)
    return
  }
  if (response.succeeded) return edits.forEach((edit) => onResult(edit, 'written'))
  await writeEdits(target, unsettled(edits, response, onResult), onResult)
}

/** Reports the edits whose keys have changed. @param reads a response for each key @returns the other edits */
function unsettled<Item extends Edit>(
  edits: readonly Item[],
  reads: etcdserverpb.TxnResponse,
  onResult: (edit: Item, result: EditResult) => void,
): Item[] {
  const left: Item[] = []
  for (const [i, edit] of edits.entries()) {
    const now = foundBy(reads.responses[i]!)
    if ((now?.modRevision ?? 0) === (edit.stored?.modRevision ?? 0)) left.push(edit)
    else onResult(edit, isAsWanted(now, edit.wanted) ? 'found' : 'conflict')
  }
  return left
}

export function isAsWanted(stored: Content | undefined, wanted: Content | undefined): boolean {
  if (stored === undefined || wanted === undefined) return stored === wanted
  return stored.lease === wanted.lease && compareBytes(stored.value, wanted.value) === 0
}

/** A missing key has mod revision 0. */
function unchanged({ key, stored }: Edit): etcdserverpb.CompareInit {
  const targetUnion = { case: 'modRevision', value: BigInt(stored?.modRevision ?? 0) } as const
  return { key, target: CompareTarget.MOD, result: CompareResult.EQUAL, targetUnion }
}

export function operationOf({ key, wanted }: Edit): etcdserverpb.RequestOpInit {
  return wanted === undefined
    ? { request: { case: 'requestDeleteRange', value: { key } } }
    : { request: { case: 'requestPut', value: { key, value: wanted.value, lease: wanted.lease } } }
}
