import { Client, type ClientOptions } from '../client.ts'
import { rejectMisspelt } from '../misspelt-option.ts'
import { parseEndpoint } from '../sockets/endpoint.ts'
import { TransportClient } from '../transport-client.ts'
import { EtcdBase } from './etcd-base.ts'
import { Calls, TIMEOUT_MS } from './calls.ts'

/** Where the members are, and how to reach them. `new Etcd('localhost:2379')` needs none of it. */
export interface EtcdOptions extends Partial<Omit<ClientOptions, 'endpoints'>> {
  /**
   * Members: `host`, `host:port`, `https://host:port`, `unix://path`, in an array or separated by commas. Default: `localhost`;
   * default port: 2379.
   */
  readonly endpoints?: string | readonly string[] | undefined
  /** Milliseconds for every call that has no limit of its own; Infinity: none. Default: 10,000. */
  readonly timeoutMs?: number | undefined
}

const PORT = 2379
const PORT_MAX = 65_535
/** A connection that is gone without a word is noticed after so long, and watches go on elsewhere. */
const KEEPALIVE = { intervalMs: 10_000, timeoutMs: 5_000 }

/**
 * A client of an etcd cluster, and the store of all its keys.
 *
 * ```ts
 * const etcd = new Etcd('localhost:2379')
 * await etcd.put('/greeting', 'hello')
 * const { value } = await etcd.get('/greeting')
 * await etcd.close()
 * ```
 *
 * It connects when that is first needed, and again whenever a connection is lost. One client is enough for a program.
 */
export class Etcd extends EtcdBase {
  /**
   * @param target endpoints or options; or a client of the lower layer, which then ends with this one
   * @throws TypeError for what is no endpoint, and for misspelt options
   */
  constructor(target: string | readonly string[] | EtcdOptions | TransportClient = {}) {
    super(callsTo(target))
  }
}

function callsTo(target: string | readonly string[] | EtcdOptions | TransportClient): Calls {
  if (target instanceof TransportClient) return new Calls(target, TIMEOUT_MS)
  const isEndpoints = typeof target === 'string' || Array.isArray(target)
  const options: EtcdOptions = isEndpoints ? { endpoints: target } : (target as EtcdOptions)
  rejectMisspelt(options, 'timeoutMs')
  const { endpoints = 'localhost', timeoutMs = TIMEOUT_MS, keepalive = KEEPALIVE, ...rest } = options
  const list = typeof endpoints === 'string' ? endpoints.split(',') : endpoints
  return new Calls(Client.create({ ...rest, keepalive, endpoints: list.map(withDefaultPort) }), timeoutMs)
}

/** An endpoint with its port. @throws TypeError */
function withDefaultPort(text: string): string {
  const endpoint = text.trim()
  const given = parseEndpoint(endpoint)
  if (given.path !== undefined) return endpoint
  const whole = given.port === 0 ? `${endpoint.replace(/\/+$/, '')}:${PORT}` : endpoint
  const { host, port } = parseEndpoint(whole)
  if (host !== '' && port > 0 && port <= PORT_MAX) return whole
  throw new TypeError(
    `${JSON.stringify(text)} is no endpoint; these are: localhost, 10.0.0.1:2379, [::1]:2379, https://example.com:2379`,
  )
}
