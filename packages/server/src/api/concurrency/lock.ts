/** The Lock service. Each waiter is a key attached to a lease, and the oldest key holds the lock. */
import { ApiError, v3lockpb } from '@etcd-ts/api'
import { Contender, type TransportClient } from '@etcd-ts/client'
import type { CallContext, Method } from '@etcd-ts/grpc'
import { callerGone } from '../rpc/respond.ts'
import { type ClientFor, leaseOf, unaryFor } from './caller.ts'
import { type QueueParts, checkMayLeave, leaveQueue } from './leave-queue.ts'

const { LockService } = v3lockpb
const NOTHING = new Uint8Array()

export function lockService(clientFor: ClientFor, parts: QueueParts): [path: string, method: Method][] {
  return [
    unaryFor(clientFor, LockService.Lock, (client, request, call) => lock(client, request, call, parts)),
    unaryFor(clientFor, LockService.Unlock, async (client, { key }) => {
      const { header } = await client.kv.deleteRange({ key })
      return { header }
    }),
  ]
}

/** If the lock is not acquired, for any reason, the caller's key is deleted. */
async function lock(
  client: TransportClient,
  { name, lease }: v3lockpb.LockRequest,
  call: CallContext,
  parts: QueueParts,
): Promise<v3lockpb.LockResponseInit> {
  const gone = callerGone(call)
  const contender = new Contender(client, name, await leaseOf(client, lease))
  const { key } = contender
  // Not cancellable: the key must exist before the cleanup below can delete it.
  const place = await contender.enter(NOTHING)
  try {
    const header = place.isFirst ? place.header : await contender.waitForTurn(place, gone)
    if (!place.isFirst) checkMayLeave(call, contender, parts)
    if (gone.aborted) throw new ApiError('contextCanceled')
    return { key, header }
  } catch (error) {
    await leaveQueue(call, contender, place.createRevision, parts)
    throw error
  }
}
