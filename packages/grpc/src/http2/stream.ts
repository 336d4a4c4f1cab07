/** One stream of a connection. */
import type { Limits } from './limits.ts'

/** The flow control that every stream needs from its connection. */
export interface StreamOwner {
  readonly limits: Limits
  grantWindow(stream: Stream, bytes: number): void
}

/** The DATA of a stream that waits for a window or for the socket. */
export class PendingOutput {
  /** Chunks in order; the first `offset` bytes of the first are sent already. */
  readonly chunks: Uint8Array[] = []
  offset = 0
  bytes = 0
  /** Header block that follows the last byte and ends the stream. */
  trailers: Uint8Array | undefined
  /** END_STREAM goes onto the last byte: a client that half-closes. */
  endStream = false
  /** `write` has returned false, so `onDrain` is owed. */
  awaited = false
  /** When bytes last moved. */
  movedAtMs = performance.now()
}

/**
 * One HTTP/2 stream, as the connection sees it. Its two halves close independently; the connection drops it from its
 * map when both are closed.
 */
export abstract class Stream {
  /** 0 until a client's stream is opened. */
  id: number
  readonly connection: StreamOwner
  /** What we may send. */
  sendWindow: number
  /** What the peer may send. */
  receiveWindow: number
  /** Bytes taken off `receiveWindow` and not given back yet. */
  consumedWindow = 0
  localClosed = false
  remoteClosed = false
  pending: PendingOutput | undefined = undefined
  /** Response headers have been sent. */
  hasResponseHeaders = false
  /** In the connection's send queue. */
  queued = false
  /** Bytes of `content-length` still to come, or -1 when none was announced. */
  contentLeft = -1
  /** In a server: when its request was read, in whole milliseconds of `performance.now`. */
  openedAtMs = 0
  /** In a server: the size of its request's header list. */
  headerBytes = 0

  constructor(connection: StreamOwner, id: number, sendWindow: number, receiveWindow: number) {
    this.connection = connection
    this.id = id
    this.sendWindow = sendWindow
    this.receiveWindow = receiveWindow
  }

  /** Whether the DATA so far is of no use without more. */
  get isInsideMessage(): boolean {
    return true
  }

  /** Gives back the window of bytes that have been read, in large steps. */
  protected returnWindow(): void {
    const owed = this.consumedWindow
    if (owed < this.connection.limits.streamWindowBytes / 2) return
    this.consumedWindow = 0
    this.connection.grantWindow(this, owed)
  }

  /** Payload of a DATA frame; the bytes are valid until this returns. */
  abstract onData(bytes: Buffer, start: number, end: number): void

  /** The peer has ended its half; no call of `onData` follows. */
  abstract onRemoteEnd(): void

  /** The peer has reset the stream, or we have because of an error of the peer. Both halves are closed. */
  abstract onReset(code: number, byPeer: boolean): void

  /** The connection is gone; both halves are closed. */
  abstract onConnectionLost(reason: string): void

  /** After `write` has returned false, the waiting bytes have fallen to the low-water mark. */
  abstract onSendDrained(): void

  /** Nothing waits any more, and the local half is closed. */
  abstract onLocalEnd(): void
}
