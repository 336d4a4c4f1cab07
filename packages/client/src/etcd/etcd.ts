import { withoutEndpointPassword } from '@etcd-ts/api'
import { Client, CLIENT_SETTINGS, type ClientOptions } from '../core/client.ts'
import { isRecord } from '../options/kinds.ts'
import type { WithoutHosts } from '../options/settings.ts'
import { settingsShape } from '../options/shape.ts'
import { parseEndpoint } from '../core/sockets/endpoint.ts'
import { TransportClient } from '../core/transport-client.ts'
import { EtcdBase } from './etcd-base.ts'
import { Calls, TIMEOUT_MS } from './calls.ts'

/** The options of `Etcd`. */
export interface EtcdOptions extends Partial<Omit<ClientOptions, 'endpoints'>> {
  /**
   * The members' client addresses, as an array or a comma-separated string: `host`, `host:port`, `https://host:port`
   * or `unix://path`. The default port is 2379. Default: `localhost`.
   */
  readonly endpoints?: string | readonly string[] | undefined
  /** The default timeout of a call in milliseconds, or `Infinity` for none. Default: 10,000. */
  readonly timeoutMs?: number | undefined
}

const SETTINGS = settingsShape<EtcdOptions>({ ...CLIENT_SETTINGS, endpoints: 'strings', timeoutMs: 'number' })

const PORT = 2379
const PORT_MAX = 65_535
/** Closes a silently dropped connection, which health checks only avoid. */
const KEEPALIVE = { intervalMs: 10_000, timeoutMs: 5_000 }

/**
 * A client for an etcd cluster. It is also the `Store` of all keys.
 *
 * ```ts
 * const etcd = new Etcd('localhost:2379')
 * await etcd.put('/greeting', 'hello')
 * const { value } = await etcd.get('/greeting')
 * await etcd.close()
 * ```
 *
 * It connects on first use and reconnects automatically. One instance per application is enough.
 */
export class Etcd extends EtcdBase {
  /**
   * @param target endpoints, options, or a low-level client, which `close` then closes too
   * @throws TypeError for an invalid endpoint or a misspelt option
   */
  constructor(target: string | readonly string[] | WithoutHosts<EtcdOptions> | TransportClient = {}) {
    if (isRecord(arguments[1]))
      throw new TypeError('Etcd takes one argument; write { endpoints, ...options }')
    super(callsTo(target))
  }
}

function callsTo(target: string | readonly string[] | EtcdOptions | TransportClient): Calls {
  if (target instanceof TransportClient) return new Calls(target, TIMEOUT_MS)
  const isEndpoints = typeof target === 'string' || Array.isArray(target)
  const options: EtcdOptions = isEndpoints ? { endpoints: target } : (target as EtcdOptions)
  SETTINGS.check(options)
  const { endpoints = 'localhost', timeoutMs = TIMEOUT_MS, keepalive = KEEPALIVE, ...rest } = options
  const list = typeof endpoints === 'string' ? endpoints.split(',') : endpoints
  return new Calls(
    Client.create({
      ...rest,
      keepalive,
      healthChecks: rest.healthChecks ?? true,
      endpoints: list.map(withDefaultPort),
    }),
    timeoutMs,
  )
}

/** @throws TypeError if the endpoint is invalid */
function withDefaultPort(text: string): string {
  const endpoint = text.trim()
  const given = parseEndpoint(endpoint)
  if (given.path !== undefined) return endpoint
  const whole = given.port === 0 ? `${endpoint.replace(/\/+$/, '')}:${PORT}` : endpoint
  const { host, port } = parseEndpoint(whole)
  if (host !== '' && port > 0 && port <= PORT_MAX) return whole
  throw new TypeError(
    `${JSON.stringify(withoutEndpointPassword(text))} is not a valid endpoint; examples: localhost, 10.0.0.1:2379, [::1]:2379, https://example.com:2379`,
  )
}
