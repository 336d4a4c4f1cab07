/**
 * The state that client and server connections share: streams, flow control in both directions, and shutdown.
 * `framed-connection.ts` handles the received frames.
 *
 * A connection moves through these states:
 * - preface: `handshaken` is false, and only SETTINGS is accepted.
 * - open: streams may be created.
 * - draining: open streams finish, and no new one starts. This is `#draining` in a server and `!usable` in a client.
 * - closed: `closed` is true. All streams have ended, and no frame is read or written. The socket may linger until
 *   the peer has received our last bytes.
 */
import type { Socket } from 'node:net'
import { AscendingMap } from '@etcd-ts/platform/ascending-map'
import type { Clock } from '@etcd-ts/platform/clock'
import type { ReadQuota } from '../budget/read-quota.ts'
import type { Account } from '../budget/account.ts'
import { AssemblyBudget } from './assembly-budget.ts'
import type { BufferPool } from './buffer-pool.ts'
import { writeGoAway, writePing, writeRstStream, writeWindowUpdate } from './control-frames.ts'
import { FloodGuard } from './flood-guard.ts'
import { ErrorCode, errorCodeName } from './frames.ts'
import { IdRing } from './id-ring.ts'
import { isTls } from './is-tls.ts'
import { FloodCost, FloodCredit, type Limits } from './limits.ts'
import { type KeepaliveProbe, Liveness } from './liveness.ts'
import { Output } from './output.ts'
import { Sender } from './sender.ts'
import type { Stream } from './stream.ts'
import type { Sweepable } from './sweeper.ts'

const KEEPALIVE_PING = Buffer.from('alive\0\0\0', 'latin1')

const closeReasons = {
  'handshake timeout': 'timed out waiting for the HTTP/2 preface',
  'ping timeout': 'keepalive ping failed to receive ACK within timeout',
  stalled: 'the peer has stopped reading',
} as const

export interface ConnectionSettings {
  readonly limits: Limits
  readonly clock: Clock
  readonly probe: KeepaliveProbe | undefined
  /** For a client. A server has that of its budget. */
  readonly readQuota?: ReadQuota | undefined
}

/** `fail` raises a connection error and `resetStream` a stream error, with the scopes and codes of RFC 9113, 5.4. */
export abstract class Connection<S extends Stream = Stream> implements Sweepable {
  readonly socket: Socket
  readonly limits: Limits
  readonly clock: Clock
  /** Is charged with all that the connection buffers. Undefined in a client. */
  readonly account: Account | undefined
  readonly output: Output
  readonly sender: Sender
  readonly guard: FloodGuard
  readonly assembly: AssemblyBudget
  abstract readonly buffers: BufferPool
  readonly streams = new AscendingMap<S>()
  closed = false
  /** The peer's first SETTINGS frame has arrived. */
  handshaken = false

  /** Streams that we have reset. Frames that were in flight for them must be tolerated (RFC 9113, 5.1). */
  protected readonly resetIds = new IdRing()
  /** Streams that closed normally, or that the peer reset. */
  protected readonly endedIds = new IdRing()
  protected readonly liveness: Liveness
  protected receiveWindow: number
  /** Bytes deducted from `receiveWindow` that no WINDOW_UPDATE has returned yet. */
  protected consumedWindow = 0
  /** When the frames now being processed were read from the socket. */
  protected readAtMs = 0
  /** Caches the last lookup, because consecutive frames usually belong to one stream. */
  #lastStream: S | undefined
  #lingerUntilMs = 0

  constructor(socket: Socket, { limits, clock, probe }: ConnectionSettings, account?: Account) {
    this.socket = socket
    this.limits = limits
    this.clock = clock
    this.account = account
    this.receiveWindow = limits.connectionWindowBytes
    this.liveness = new Liveness(limits, probe, clock.monotonicMs())
    this.guard = new FloodGuard(limits, clock)
    this.assembly = new AssemblyBudget(limits.grantBytesMax)
    this.output = new Output(socket, isTls(socket), account)
    this.sender = new Sender(this.output, limits, this.guard, account, clock)
    socket.setNoDelay(true)
    socket.setKeepAlive(true, limits.tcpKeepAliveMs)
    socket.on('end', () => this.lost('EOF'))
    socket.on('error', (error) => this.lost(error.message, error))
    socket.on('close', () => {
      this.lost('the connection is closed')
      this.onSocketClosed()
    })
  }

  protected abstract onStreamRemoved(stream: Stream): void
  protected abstract onSocketClosed(): void
  /**
   * The Last-Stream-ID for a GOAWAY: the highest peer-initiated stream that may have been processed (RFC 9113, 6.8).
   */
  protected abstract readonly lastProcessedId: number
  /** While true, the connection window is not replenished, which applies backpressure to the peer. */
  protected abstract readonly withholdsWindow: boolean

  /** Charges the peer's flood balance. If that is exhausted, closes the connection and returns false. */
  protected charge(cost: number, balance = this.guard.frames): boolean {
    if (balance.spend(cost)) return true
    this.fail(ErrorCode.EnhanceYourCalm, 'too many frames without work')
    return false
  }

  // ---- flow control

  /** Returns consumed bytes to the peer, in batches of at least a quarter of the connection window by default. */
  protected returnWindow(bytesMin = this.limits.connectionWindowBytes / 4): void {
    const owed = this.consumedWindow
    if (owed < bytesMin || this.withholdsWindow || this.closed) return
    this.receiveWindow += owed
    this.consumedWindow = 0
    writeWindowUpdate(this.output, 0, owed)
  }

  grantWindow(stream: Stream, bytes: number): void {
    if (this.closed) return
    stream.receiveWindow += bytes
    writeWindowUpdate(this.output, stream.id, bytes)
  }

  // ---- streams

  protected addStream(stream: S): void {
    stream.openedAtMs = this.readAtMs
    this.streams.add(stream.id, stream)
    this.#lastStream = stream
  }

  protected findStream(streamId: number): S | undefined {
    const last = this.#lastStream
    if (last !== undefined && last.id === streamId) return last
    const stream = this.streams.get(streamId)
    if (stream !== undefined) this.#lastStream = stream
    return stream
  }

  #drop(stream: Stream): boolean {
    if (this.#lastStream === stream) this.#lastStream = undefined
    return this.streams.take(stream.id) !== undefined
  }

  /** Removes a stream that is closed in both directions. */
  removeStream(stream: Stream): void {
    if (!this.#drop(stream)) return
    this.endedIds.add(stream.id)
    this.onStreamRemoved(stream)
  }

  protected closeStream(stream: Stream): void {
    stream.localClosed = true
    stream.remoteClosed = true
    this.sender.forget(stream)
    if (this.#drop(stream)) this.onStreamRemoved(stream)
  }

  /** Raises a stream error (RFC 9113, 5.4.2), and charges the peer for it. */
  resetStream(stream: Stream, code: number): void {
    this.#reset(stream, code)
    stream.onReset(code, false)
    this.charge(FloodCost.streamError)
  }

  /** Resets a stream that we no longer need. The peer is not at fault, and earns credit for its frames in flight. */
  cancelStream(stream: Stream, code: number): void {
    this.guard.frames.earn(FloodCredit.earlyEnd)
    this.#reset(stream, code)
  }

  #reset(stream: Stream, code: number): void {
    if (this.streams.get(stream.id) === undefined) return
    this.writeReset(stream.id, code)
    this.closeStream(stream)
  }

  writeReset(streamId: number, code: number): void {
    if (this.closed) return
    this.resetIds.add(streamId)
    writeRstStream(this.output, streamId, code)
  }

  // ---- shutdown

  /** Raises a connection error (RFC 9113, 5.4.1): sends GOAWAY with `code` and `text`, then closes. */
  fail(code: number, text: string): void {
    if (this.closed) return
    writeGoAway(this.output, this.lastProcessedId, code, text)
    this.finish(`${errorCodeName(code)}: ${text}`)
  }

  /**
   * Flushes the output, then closes. Incoming bytes are still read and discarded: unread data would make the kernel
   * send a TCP RST, which can discard our last frames at the peer.
   */
  protected finish(reason: string): void {
    if (this.closed) return
    this.#lingerUntilMs = this.clock.monotonicMs() + this.limits.goAwayLingerMs
    this.output.flush()
    this.lost(reason)
    this.socket.resume()
    this.socket.end()
  }

  /** Marks the connection as closed, and fails all its streams. */
  lost(reason: string, _cause?: Error): void {
    if (this.closed) return
    this.closed = true
    const streams = this.streams.values()
    this.streams.clear()
    this.#lastStream = undefined
    for (const stream of streams) {
      stream.localClosed = true
      stream.remoteClosed = true
      this.sender.forget(stream)
      stream.onConnectionLost(reason)
    }
    if (this.socket.readableEnded) this.socket.destroy()
  }

  sweep(nowMs: number): void {
    if (this.closed) {
      if (nowMs >= this.#lingerUntilMs) this.socket.destroy()
      return
    }
    this.output.chargeBacklog()
    const state = this.liveness.check(nowMs, this.socket, this.handshaken, this.streams.size > 0)
    if (state === 'ping') writePing(this.output, KEEPALIVE_PING, 0)
    else if (state !== 'ok') {
      this.lost(closeReasons[state])
      // After an error, a name look-up that is still running continues for the next dial.
      this.socket.destroy(this.socket.connecting ? new Error(closeReasons[state]) : undefined)
    }
  }
}
