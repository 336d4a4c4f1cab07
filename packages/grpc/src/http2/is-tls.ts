import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'

/**
 * Whether a socket is encrypted. It tests a property instead of using `instanceof`, because plaintext programs should
 * not load `node:tls`, and because the TLS session may be terminated in another process.
 */
export function isTls(socket: Socket): socket is TLSSocket {
  return 'encrypted' in socket
}
