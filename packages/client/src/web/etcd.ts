import { EtcdBase } from '../etcd/etcd-base.ts'
import { Calls, TIMEOUT_MS } from '../etcd/calls.ts'
import type { WithoutHosts } from '../options/settings.ts'
import { settingsShape } from '../options/shape.ts'
import { TransportClient } from '../core/transport-client.ts'
import { Client, CLIENT_SETTINGS, type ClientOptions } from './client.ts'

/** The options of `Etcd` in a browser. */
export interface EtcdOptions extends ClientOptions {
  /** The default timeout of a call in milliseconds, or `Infinity` for none. Default: 10,000. */
  readonly timeoutMs?: number | undefined
}

const SETTINGS = settingsShape<EtcdOptions>({ ...CLIENT_SETTINGS, timeoutMs: 'number' })

/**
 * A client for an etcd cluster in a browser, with the same methods as in Node.
 *
 * ```ts
 * const etcd = new Etcd({ endpoints: ['https://10.0.0.1:2379'] })
 * const { value } = await etcd.get('/greeting')
 * for await (const { events } of etcd.watch(prefix('/config/'))) console.log(events)
 * ```
 *
 * The members must serve the JSON gateway, and `--cors` must list the page's origin, unless that is a member's own or, without the flag, on loopback.
 */
export class Etcd extends EtcdBase {
  /** @param target options, or a low-level client, which `close` then closes too */
  constructor(target: WithoutHosts<EtcdOptions> | TransportClient = {}) {
    super(callsTo(target))
  }
}

function callsTo(target: EtcdOptions | TransportClient): Calls {
  if (target instanceof TransportClient) return new Calls(target, TIMEOUT_MS)
  SETTINGS.check(target)
  const { timeoutMs = TIMEOUT_MS, ...options } = target
  return new Calls(Client.create(options), timeoutMs)
}
