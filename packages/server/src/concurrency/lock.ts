/** The Lock service. Each waiter is a key attached to a lease, and the oldest key holds the lock. */
import { ApiError, v3lockpb } from '@etcd-ts/api'
import { Contender, type TransportClient } from '@etcd-ts/client'
import type { Method } from '@etcd-ts/grpc'
import { type ClientFor, leaseOf, unaryFor } from './caller.ts'

const { LockService } = v3lockpb
const NOTHING = new Uint8Array()

export function lockService(clientFor: ClientFor): [path: string, method: Method][] {
  return [
    unaryFor(clientFor, LockService.Lock, lock),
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
  gone: AbortSignal,
): Promise<v3lockpb.LockResponseInit> {
  const contender = new Contender(client, name, await leaseOf(client, lease))
  const { key } = contender
  // Not cancellable: the key must exist before the cleanup below can delete it.
  const place = await contender.enter(NOTHING)
  try {
    const header = place.isFirst ? place.header : await contender.waitForTurn(place, gone)
    if (gone.aborted) throw new ApiError('contextCanceled')
    return { key, header }
  } catch (error) {
    return contender.giveUp(error)
  }
}
