/**
 * The frames that a member and a TLS process exchange:
 *
 *     connection (4) | kind (1) | length (3) | payload
 *
 * Numbers are big-endian. `FrameKind` says what a payload is.
 */
import type { Socket } from 'node:net'

export const FrameKind = {
  /** To the member: a client has connected (`Arrival`). */
  Accepted: 0,
  /** To the member: a client has been refused because of TLS (`Refusal`). */
  Rejected: 1,
  /** Bytes of the connection, without their encryption. */
  Data: 2,
  /** So many bytes (4) have been read, and as many more may come. */
  Credit: 3,
  /** No more bytes follow in this direction. */
  End: 4,
  /** To the member: its end has left, and all that was before it. */
  Ended: 5,
  /** The connection is closed: an error's code, or nothing. */
  Close: 6,
} as const
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind]

/** What either end may send on a connection before the other has read it. */
export const CREDIT_BYTES = 256 * 1024
/** Bytes that have been read are reported in steps of this size. */
export const CREDIT_STEP_BYTES = CREDIT_BYTES / 4

const HEADER_BYTES = 8
const PAYLOAD_BYTES_MAX = 0xff_ffff
const BUFFER_BYTES = 64 * 1024
const NOTHING = new Uint8Array()

/** One end of the pipe. What a turn of the event loop has to send leaves at its end, in one piece. */
export class FramePipe {
  readonly #socket: Socket
  readonly #onFrame: (connection: number, kind: FrameKind, payload: Buffer) => void
  #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES)
  #at = 0
  #isScheduled = false
  /** The parts of a frame that has not come completely, */
  #parts: Buffer[] = []
  /** their length, */
  #partBytes = 0
  /** and the length at which there is more to know. */
  #wantedBytes = 0

  /** @param onFrame gets payloads that nobody changes afterwards */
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

  /** Ends the pipe after all that was sent. */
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
    // What the system has not taken yet belongs to the socket.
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
