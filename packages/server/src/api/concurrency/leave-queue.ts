import { ApiError, type ErrorReason, etcdserverpb } from '@etcd-ts/api'
import { type AuthStore, ROOT, type Requester } from '@etcd-ts/auth'
import { type Contender, RpcError } from '@etcd-ts/client'
import type { CallContext } from '@etcd-ts/grpc'
import { AUDIT_BLOCKED, type Audit, originOfCall } from '../../state-machine/audit/audit.ts'
import { auditedRequest } from '../../state-machine/audit/audited-request.ts'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'

export interface QueueParts {
  readonly proposer: Pick<Proposer, 'proposeAndWait'>
  readonly authStore: Pick<AuthStore, 'checkWrite' | 'revision'>
  readonly requesters: Pick<Requesters, 'of'>
  readonly audit?: Audit | undefined
}

const { CompareTarget, TxnRequest } = etcdserverpb

const LEAVE_TIMEOUT_MS = 5000
/** Root, at an auth revision that no change can outdate. */
const MEMBER: Requester = { user: ROOT, authRevision: Number.MAX_SAFE_INTEGER }
const LOST_ACCESS: ReadonlySet<ErrorReason> = new Set<ErrorReason>([
  'invalidAuthToken',
  'authOldRevision',
  'permissionDenied',
  'userEmpty',
  'userNotFound',
])

/** The wait needs only read permission. A caller that may no longer delete its key must not get its turn. @throws ApiError */
export function checkMayLeave(
  call: CallContext,
  { key }: Contender,
  { authStore, requesters }: QueueParts,
): void {
  const requester = requesters.of(call)
  authStore.checkWrite(requester && { ...requester, authRevision: authStore.revision }, key)
}

/**
 * Deletes the key of a caller that has stopped waiting, because it would block everybody behind it. If the caller can no
 * longer do that, for example because its token has expired, the member does.
 *
 * It is not retried after a timeout: the caller may have come back by then, and own the key. The key then expires with
 * its lease.
 *
 * @param createRevision that of the key which the caller was permitted to write
 */
export async function leaveQueue(
  call: CallContext,
  contender: Contender,
  createRevision: number,
  parts: QueueParts,
): Promise<void> {
  try {
    await contender.leave({ timeoutMs: LEAVE_TIMEOUT_MS })
  } catch (error) {
    const isDenied = error instanceof ApiError && LOST_ACCESS.has(error.reason)
    if (isDenied || (error instanceof RpcError && error.detail === AUDIT_BLOCKED))
      await deleteAsMember(call, contender.key, createRevision, parts)
  }
}

async function deleteAsMember(
  call: CallContext,
  key: Uint8Array,
  createRevision: number,
  { proposer, audit }: QueueParts,
): Promise<void> {
  const txn = TxnRequest.create({
    compare: [
      {
        key,
        target: CompareTarget.CREATE,
        targetUnion: { case: 'createRevision', value: BigInt(createRevision) },
      },
    ],
    success: [{ request: { case: 'requestDeleteRange', value: { key } } }],
  })
  const outcome = await proposer.proposeAndWait<{ readonly succeeded: boolean }>({ txn }, MEMBER).then(
    ({ result: { succeeded }, revision }) => ({
      succeeded,
      revision,
      ...(!succeeded && { changed: false as const }),
      result: 'ok',
    }),
    (error: unknown) => (error instanceof ApiError ? { result: error.message } : Promise.reject(error)),
  )
  audit?.writeCall(
    call,
    { method: 'Txn', request: auditedRequest(TxnRequest, txn), ...outcome },
    originOfCall(call),
    true,
  )
}
