import type { Socket } from 'node:net'

/**
 * Resets a connection, as a network device does that has forgotten it. One that is just being ended is closed instead: Node
 * cannot reset it then, and its process would never exit.
 */
export function resetConnection(socket: Socket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy()
  else socket.resetAndDestroy()
}
