/**
 * Reads sockets into one shared buffer. A `data` event costs a new 64 KiB buffer per read, and the bytes count towards
 * the next garbage collection. A paused stream would also read ahead, into memory that no budget counts.
 *
 * This is Node's `onread` option, which cannot be given for an accepted socket. It is therefore set on the open socket, as
 * Node's constructor would set it. A runtime or a socket without those fields keeps emitting `data`.
 */
import type { Socket } from 'node:net'
import { type Borrowed, endLoan } from '../borrowed.ts'

const BUFFER_BYTES = 64 * 1024

let shared: Buffer | undefined
let isLent = false

interface SocketInternals {
  readonly _handle?: { useUserBuffer?: (buffer: Buffer) => void } | null
  [field: symbol]: unknown
}

/**
 * Passes everything that `socket` receives to `onBytes`, as the only consumer. `pause` and `resume` work as usual.
 *
 * @param onBytes must copy what it keeps: the next read of any socket overwrites the bytes
 */
export function readBorrowed(socket: Socket, onBytes: (bytes: Borrowed<Buffer>) => void): void {
  let hasTried = false
  socket.on('data', (chunk: Buffer) => {
    onBytes(chunk)
    // Bytes that the stream has buffered must not be overtaken, and a paused stream would go on reading.
    if (hasTried || socket.readableLength > 0 || socket.isPaused()) return
    hasTried = true
    useSharedBuffer(socket as unknown as SocketInternals, onBytes)
  })
}

function useSharedBuffer(socket: SocketInternals, onBytes: (bytes: Buffer) => void): void {
  const fields = Object.getOwnPropertySymbols(socket)
  const bufferField = fields.find(({ description }) => description === 'kBuffer')
  const callbackField = fields.find(({ description }) => description === 'kBufferCb')
  const { _handle: handle } = socket
  if (bufferField === undefined || callbackField === undefined || handle?.useUserBuffer === undefined) return
  const buffer = (shared ??= Buffer.allocUnsafeSlow(BUFFER_BYTES))
  socket[bufferField] = buffer
  socket[callbackField] = (length: number): void => {
    if (isLent) throw new Error('a socket was read while the bytes of another read were in use')
    isLent = true
    try {
      onBytes(buffer.subarray(0, length))
    } finally {
      isLent = false
      endLoan(buffer, 0, length)
    }
  }
  handle.useUserBuffer(buffer)
}
