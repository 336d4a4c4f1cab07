import { EtcdBase } from '../etcd/etcd-base.ts'
import { Calls, TIMEOUT_MS } from '../etcd/calls.ts'
import { rejectMisspelt } from '../misspelt-option.ts'
import { TransportClient } from '../transport-client.ts'
import { Client, type ClientOptions } from './client.ts'

/** Where the members are, and how to reach them. */
export interface EtcdOptions extends ClientOptions {
  /** Milliseconds for every call that has no limit of its own; Infinity: none. Default: 10,000. */
  readonly timeoutMs?: number | undefined
}

/**
 * A client of an etcd cluster in a browser, and the store of all its keys. All that programs can do with theirs, pages can, too.
 *
 * ```ts
 * const etcd = new Etcd({ endpoints: ['https://10.0.0.1:2379'] })
 * const { value } = await etcd.get('/greeting')
 * for await (const { events } of etcd.watch(prefix('/config/'))) console.log(events)
 * ```
 *
 * It needs members with a JSON gateway, and for a page of another address one that `--cors` allows.
 */
export class Etcd extends EtcdBase {
  /** @param target options, or a client of the lower layer, which then ends with this one */
  constructor(target: EtcdOptions | TransportClient = {}) {
    super(callsTo(target))
  }
}

function callsTo(target: EtcdOptions | TransportClient): Calls {
  if (target instanceof TransportClient) return new Calls(target, TIMEOUT_MS)
  rejectMisspelt(target, 'timeoutMs')
  const { timeoutMs = TIMEOUT_MS, ...options } = target
  return new Calls(Client.create(options), timeoutMs)
}
