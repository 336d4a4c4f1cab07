import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'

/**
 * Whether a connection is encrypted. This asks for a property and not for the class: a program that never talks TLS does not load
 * it, and another process may hold the socket.
 */
export function isTls(socket: Socket): socket is TLSSocket {
  return 'encrypted' in socket
}
