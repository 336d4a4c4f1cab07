import type { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc/call'
import { errorOf, EtcdError } from '../etcd/errors.ts'
import type { KvClient } from '../core/services/kv.ts'
import type { LeaseClient } from '../core/lease/lease-client.ts'

/** Sends one request to a cluster. The owner adds its timeout, or a prompt to authenticate. */
export type Target<Client = { readonly kv: KvClient; readonly lease: LeaseClient }> = <Response>(
  send: (
    client: Client,
    options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ) => Promise<Response>,
) => Promise<Response>

export type TxnTarget = Target<{ readonly kv: Pick<KvClient, 'txn'> }>

const ATTEMPTS_MAX = 3

/**
 * Sends a transaction that is safe to repeat, and repeats it if its response is lost, as in a failover.
 *
 * @throws EtcdError whose `outcome` covers all attempts, and whose `cause` is the client's last error
 */
export async function repeatableTxn(
  target: TxnTarget,
  request: etcdserverpb.TxnRequestInit,
): Promise<etcdserverpb.TxnResponse> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await target(({ kv }, options) => kv.txn(request, options))
    } catch (cause) {
      const error = errorOf(cause, true, undefined)
      if (error.outcome === 'unknown' && !isTooLarge(error) && attempt < ATTEMPTS_MAX) continue
      const { reason, message, code, endpoint } = error
      const outcome = attempt === 1 ? error.outcome : 'unknown'
      throw new EtcdError(reason, message, { code, endpoint, outcome, cause })
    }
  }
}

/** Whether a request or its response exceeded a limit. Clients cannot query the limits of a member. */
export function isTooLarge(error: unknown): boolean {
  const { reason, code, message } = error as Error & { readonly reason?: string; readonly code?: number }
  if (reason === 'tooManyOps' || reason === 'requestTooLarge') return true
  return code === Code.ResourceExhausted && message.includes('larger than max')
}

export function isDenied(error: unknown): boolean {
  return error instanceof Error && 'reason' in error && error.reason === 'permissionDenied'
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
