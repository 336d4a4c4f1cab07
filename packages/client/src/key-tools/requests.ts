import type { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc/call'
import { errorOf, withUnknownOutcome } from '../etcd/errors.ts'
import type { KvClient } from '../core/services/kv.ts'
import type { LeaseClient } from '../core/lease/lease-client.ts'

/** Sends one request to a cluster. The owner adds its timeout, or a prompt to authenticate. */
export type Target = <Response>(
  send: (
    client: { readonly kv: KvClient; readonly lease: LeaseClient },
    options?: { readonly timeoutMs: number },
  ) => Promise<Response>,
) => Promise<Response>

const ATTEMPTS_MAX = 3

/**
 * Sends a transaction that is safe to repeat, and repeats it if its response is lost, as in a failover.
 *
 * @throws EtcdError whose `outcome` covers all attempts
 */
export async function repeatableTxn(
  target: Target,
  request: etcdserverpb.TxnRequestInit,
): Promise<etcdserverpb.TxnResponse> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await target(({ kv }, options) => kv.txn(request, options))
    } catch (cause) {
      const error = errorOf(cause, true, undefined)
      if (error.outcome === 'failed' || isTooLarge(error) || attempt === ATTEMPTS_MAX)
        throw attempt === 1 ? error : withUnknownOutcome(error)
    }
  }
}

/** Whether a request or its response exceeded a limit. Clients cannot query the limits of a member. */
export function isTooLarge(error: unknown): boolean {
  const { reason, code, message } = error as Error & { readonly reason?: string; readonly code?: number }
  if (reason === 'tooManyOps' || reason === 'requestTooLarge') return true
  return code === Code.ResourceExhausted && message.includes('larger than max')
}

export function halvesOf<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  return [items.slice(0, items.length >> 1), items.slice(items.length >> 1)]
}

export function getOperation(key: Uint8Array, revision = 0n): etcdserverpb.RequestOpInit {
  return { request: { case: 'requestRange', value: { key, revision } } }
}

/** The result of a `getOperation`; undefined if the key does not exist. */
export function foundBy({ response }: etcdserverpb.ResponseOp): mvccpb.KeyValue | undefined {
  return response?.case === 'responseRange' ? response.value.kvs[0] : undefined
}
