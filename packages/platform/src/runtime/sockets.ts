/** What we need of Node's sockets beyond their documented interface. */
import type { Socket } from 'node:net'

export { readBorrowed } from './borrowed-reads.ts'

/** Below the stream, whose `pause` and `resume` belong to the protocol's own backpressure. */
interface Handle {
  /** Whether the stream wants input. */
  readonly reading?: boolean
  readonly bytesWritten?: number
  readonly writeQueueSize?: number
  readStart(): void
  readStop(): void
  /** Only for TCP. @returns an error number, or 0 */
  getpeername?(address: object): number
}

interface Internals {
  readonly _handle?: Handle | null
  readonly _parent?: Socket | null
}

/** Stops reading from the kernel, without the stream's knowledge. The stream can restart it. */
export function stopReading(socket: Socket): void {
  const { _handle: handle } = socket as Internals
  handle?.readStop()
}

/** Undoes `stopReading`, unless the stream itself wants no input. */
export function resumeReading(socket: Socket): void {
  const { _handle: handle } = socket as Internals
  if (handle?.reading === true) handle.readStart()
}

/** The connection that carries a TLS socket. For any other socket, the socket itself. */
export function underlyingSocket(socket: Socket): Socket {
  return (socket as Internals)._parent ?? socket
}

/** The bytes that the kernel has taken so far. Unlike the stream's counters, it grows during a single large write. */
export function takenBytes(socket: Socket): number {
  const { bytesWritten, writeQueueSize = 0 } = (underlyingSocket(socket) as Internals)._handle ?? {}
  return bytesWritten === undefined
    ? socket.bytesWritten - socket.writableLength
    : bytesWritten - writeQueueSize
}

/** Whether the kernel's send buffer is full. The backlog of a TLS socket does not tell, because every write leaves one. */
export function isCongested(socket: Socket): boolean {
  return ((underlyingSocket(socket) as Internals)._handle?.writeQueueSize ?? 0) > 0
}

/** Whether the peer has reset a socket that is still open. Node does not notice a reset after the end of the input. */
export function isReset(socket: Socket): boolean {
  // `remoteAddress` is cached.
  return ((underlyingSocket(socket) as Internals)._handle?.getpeername?.({}) ?? 0) !== 0
}

/**
 * Destroys a TLS socket whose peer has reset the connection without Node noticing. Node ignores the failure of a write
 * that TLS itself makes, such as that of a session ticket. No later write completes then, and the socket never closes.
 * Call it after the handshake.
 */
export function destroyWhenReset(socket: Socket): void {
  const check = (): void => {
    if (isReset(socket)) socket.destroy()
  }
  // TLS writes after it has emitted its events.
  setImmediate(check)
  socket.once('end', () => setImmediate(check))
}
