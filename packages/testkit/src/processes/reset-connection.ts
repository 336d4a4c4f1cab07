import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'

/**
 * Sends a TCP reset, like a middlebox that has lost the connection's state. A socket that is already shutting down is
 * destroyed instead, because Node cannot reset it, and the process would never exit. Nor can it reset a TLS socket.
 */
export function resetConnection(socket: Socket): void {
  if (socket instanceof TLSSocket || (socket.writableEnded && !socket.writableFinished)) socket.destroy()
  else socket.resetAndDestroy()
}
