import type { Account } from '../budget/account.ts'
import { UnsentChunks } from '../budget/unsent-bytes.ts'
import type { Limits } from './limits.ts'

export interface StreamOwner {
  readonly limits: Limits
  readonly account: Account | undefined
  grantWindow(stream: Stream, bytes: number): void
}

/** A stream's outgoing DATA that is blocked by flow control or by the socket. */
export class PendingOutput extends UnsentChunks {
  /** The chunks that return to the sender's pool once they are sent. */
  pooled: Buffer[] | undefined
  /** What the stream is charged for a first message that was too small to wait for the `ResponseBudget`. */
  chargedBytes = 0
  /** The bytes of the first chunk that have been sent. */
  offset = 0
  bytes = 0
  /** Header block that is sent with END_STREAM after the last byte. */
  trailers: Uint8Array | undefined
  /** Whether the last DATA frame carries END_STREAM, as when a client half-closes. */
  endStream = false
  /** `write` has returned false, so `onDrain` must be called. */
  awaited = false
  /** When bytes were last sent. The stall timeout counts from here. */
  movedAtMs = 0
}

/** An HTTP/2 stream (RFC 9113, 5.1). The connection removes it once both of its directions have closed. */
export abstract class Stream {
  /** 0 while a client's call is still waiting to open its stream. */
  id: number
  readonly connection: StreamOwner
  /** Bytes that we may send. */
  sendWindow: number
  /** Bytes that the peer may send. */
  receiveWindow: number
  /** Bytes deducted from `receiveWindow` that no WINDOW_UPDATE has returned yet. */
  consumedWindow = 0
  localClosed = false
  remoteClosed = false
  pending: PendingOutput | undefined = undefined
  /** The response headers have been sent (server) or received (client). */
  hasResponseHeaders = false
  /** Whether the stream is in the sender's round-robin queue. */
  queued = false
  /** Remaining bytes of the declared `content-length`, or -1 if there is none. */
  contentLeft = -1
  /** Server only: when the request was read, in whole milliseconds of monotonic time. */
  openedAtMs = 0
  /** Server only: the memory that the stream has charged to its connection's account, apart from `pending`. */
  heldBytes = 0
  /** Server only: whether the stream renews leases, and is therefore not evicted. */
  isSpared = false

  constructor(connection: StreamOwner, id: number, sendWindow: number, receiveWindow: number) {
    this.connection = connection
    this.id = id
    this.sendWindow = sendWindow
    this.receiveWindow = receiveWindow
  }

  /** Charges the connection's account, or releases memory if `bytes` is negative. Closing releases the rest. */
  hold(bytes: number): void {
    if (this.localClosed) return
    this.heldBytes += bytes
    this.connection.account?.charge(bytes)
  }

  /** Keeps the stream, and its connection, from being evicted. */
  spare(): void {
    const { account } = this.connection
    this.isSpared = true
    if (account !== undefined) account.renewsLeases = true
  }

  /** Whether the DATA received so far stops in the middle of a message. */
  get isInsideMessage(): boolean {
    return true
  }

  /** Returns consumed bytes to the peer, in batches of at least half a window to save WINDOW_UPDATE frames. */
  protected returnWindow(): void {
    const owed = this.consumedWindow
    if (owed < this.connection.limits.streamWindowBytes / 2) return
    this.consumedWindow = 0
    this.connection.grantWindow(this, owed)
  }

  /** Receives the payload of a DATA frame. The bytes are valid only during the call. */
  abstract onData(bytes: Buffer, start: number, end: number): void

  /** The peer has sent END_STREAM. `onData` is not called again. */
  abstract onRemoteEnd(): void

  /** The peer has sent RST_STREAM, or we have because of a stream error. Both directions are closed. */
  abstract onReset(code: number, byPeer: boolean): void

  /** The connection has closed, and with it both directions of the stream. */
  abstract onConnectionLost(reason: string): void

  /** The buffer has drained to the low-water mark after `write` returned false. */
  abstract onSendDrained(): void

  /** We have sent END_STREAM, and nothing remains buffered. */
  abstract onLocalEnd(): void
}
