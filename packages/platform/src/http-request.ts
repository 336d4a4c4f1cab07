import { type ClientRequest, type RequestOptions, request } from 'node:http'
import type { Socket } from 'node:net'
import { connectTo } from './dns/connect.ts'
import type { TlsDialer, TlsTarget } from './tls/dialer.ts'

/**
 * Starts an HTTP/1.1 request on a connection of its own, so that a stale pooled one cannot fail it. The caller ends the request.
 *
 * @param dialer undefined for a connection without TLS
 */
export function startRequest(
  target: TlsTarget,
  dialer: TlsDialer | undefined,
  options: Pick<RequestOptions, 'method' | 'path' | 'headers' | 'auth' | 'signal'>,
): ClientRequest {
  const createConnection = (): Socket =>
    dialer?.connect(target) ?? ('socket' in target ? target.socket : connectTo({ ...target, noDelay: true }))
  return request({
    ...('host' in target && { host: target.host }),
    ...('port' in target && { port: target.port }),
    defaultPort: dialer === undefined ? 80 : 443,
    ...options,
    createConnection,
  })
}
