/**
 * The frame format between a member and a TLS process, with sizes in bytes:
 *
 *     connection (4) | kind (1) | length (3) | payload
 *
 * Integers are big-endian. `FrameKind` defines the payloads.
 */
import type { Socket } from 'node:net'

export const FrameKind = {
  /** To the member: a client completed the handshake. Payload: `Arrival` as JSON. */
  Accepted: 0,
  /** To the member: a client failed the handshake or verification. Payload: `Rejection` as JSON. */
  Rejected: 1,
  /** Plaintext bytes of the connection. */
  Data: 2,
  /** Flow control. Payload: the number of bytes consumed (uint32), which is added to the sender's window. */
  Credit: 3,
  /** Half-close: no more data follows in this direction. */
  End: 4,
  /** To the member: its `End` and all earlier data have been flushed to the client. */
  Ended: 5,
  /** The connection is closed. Payload: an error code, or empty. */
  Close: 6,
} as const
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind]

/** The flow-control window of each connection, in each direction. */
export const CREDIT_BYTES = 256 * 1024
/** Credit is returned once this many bytes have been consumed. */
export const CREDIT_STEP_BYTES = CREDIT_BYTES / 4

const HEADER_BYTES = 8
const PAYLOAD_BYTES_MAX = 0xff_ffff
const BUFFER_BYTES = 64 * 1024
const NOTHING = new Uint8Array()

/** One end of the pipe. The frames of one event-loop iteration are batched into a single write. */
export class FramePipe {
  readonly #socket: Socket
  readonly #onFrame: (connection: number, kind: FrameKind, payload: Buffer) => void
  #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES)
  #at = 0
  #isScheduled = false
  #parts: Buffer[] = []
  #partBytes = 0
  /** Parsing resumes once `#partBytes` reaches this size. */
  #wantedBytes = 0

  /** @param onFrame may retain `payload`, which is never modified */
  constructor(socket: Socket, onFrame: (connection: number, kind: FrameKind, payload: Buffer) => void) {
    this.#socket = socket
    this.#onFrame = onFrame
    socket.on('data', (chunk: Buffer) => this.#read(chunk))
  }

  /** @param payload copied before this returns */
  send(connection: number, kind: FrameKind, payload: Uint8Array = NOTHING): void {
    const { length } = payload
    if (length > PAYLOAD_BYTES_MAX) {
      this.send(connection, kind, payload.subarray(0, PAYLOAD_BYTES_MAX))
      this.send(connection, kind, payload.subarray(PAYLOAD_BYTES_MAX))
      return
    }
    if (this.#buffer.length - this.#at < HEADER_BYTES + length) this.#makeRoom(HEADER_BYTES + length)
    const buffer = this.#buffer
    let at = buffer.writeUInt32BE(connection, this.#at)
    at = buffer.writeUInt8(kind, at)
    at = buffer.writeUIntBE(length, at, 3)
    buffer.set(payload, at)
    this.#at = at + length
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(this.#flushScheduled)
  }

  sendText(connection: number, kind: FrameKind, text: string): void {
    this.send(connection, kind, Buffer.from(text))
  }

  sendCredit(connection: number, bytes: number): void {
    const payload = Buffer.allocUnsafe(4)
    payload.writeUInt32BE(bytes)
    this.send(connection, FrameKind.Credit, payload)
  }

  end(): void {
    this.#flush()
    this.#socket.end()
  }

  #makeRoom(bytes: number): void {
    this.#flush()
    if (this.#buffer.length < bytes) this.#buffer = Buffer.allocUnsafeSlow(bytes)
  }

  readonly #flushScheduled = (): void => {
    this.#isScheduled = false
    this.#flush()
  }

  #flush(): void {
    if (this.#at === 0) return
    const socket = this.#socket
    socket.write(this.#buffer.subarray(0, this.#at))
    this.#at = 0
    // The socket still references the buffer if the write did not complete, so it cannot be reused.
    if (socket.writableLength > 0 || this.#buffer.length > BUFFER_BYTES)
      this.#buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES)
  }

  #read(chunk: Buffer): void {
    let bytes = chunk
    if (this.#partBytes > 0) {
      this.#parts.push(chunk)
      this.#partBytes += chunk.length
      if (this.#partBytes < this.#wantedBytes) return
      bytes = Buffer.concat(this.#parts, this.#partBytes)
      this.#parts = []
      this.#partBytes = 0
    }
    let at = 0
    this.#wantedBytes = HEADER_BYTES
    while (bytes.length - at >= HEADER_BYTES) {
      const from = at + HEADER_BYTES
      const to = from + bytes.readUIntBE(at + 5, 3)
      if (to > bytes.length) {
        this.#wantedBytes = to - at
        break
      }
      this.#onFrame(bytes.readUInt32BE(at), bytes[at + 4] as FrameKind, bytes.subarray(from, to))
      at = to
    }
    if (at === bytes.length) return
    this.#parts.push(bytes.subarray(at))
    this.#partBytes = bytes.length - at
  }
}
