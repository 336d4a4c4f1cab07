/**
 * An HTTP/2 connection, at either end: its streams, the flow control of both directions, and its end.
 * `framed-connection.ts` acts on the frames that it receives.
 *
 * A connection goes through these states:
 * - greeting: `handshaken` is false. Only SETTINGS may come.
 * - open: streams come and go.
 * - leaving: open calls end, and no further one begins. Each end has this state in its own form: `#draining` in a
 *   server, not `usable` in a client.
 * - closed: `closed` is true. All streams have ended, and nothing is read or written any more. The socket may live on
 *   until the peer has received our last bytes.
 */
import type { Socket } from 'node:net'
import { AscendingMap } from '@etcd-ts/platform/ascending-map'
import type { ResponseBudget } from './response-budget.ts'
import { AssemblyBudget } from './assembly-budget.ts'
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

/** The reasons for giving up a connection; the second in grpc-go's words. */
const closeReasons = {
  'handshake timeout': 'no HTTP/2 greeting in time',
  'ping timeout': 'keepalive ping failed to receive ACK within timeout',
  stalled: 'the other end does not read',
} as const

/** Errors have the scope and code of RFC 9113: `fail` ends the connection, `resetStream` one stream. */
export abstract class Connection<S extends Stream = Stream> implements Sweepable {
  readonly socket: Socket
  readonly limits: Limits
  readonly output: Output
  readonly sender: Sender
  readonly guard: FloodGuard
  readonly assembly: AssemblyBudget
  readonly streams = new AscendingMap<S>()
  closed = false
  /** The peer's SETTINGS have arrived. */
  handshaken = false
  /** Bytes that streams store: parts of unfinished messages, and bodies that nobody has read yet. */
  assemblyBytes = 0

  /** Streams that we have reset. The peer may go on sending until it knows. */
  protected readonly resetIds = new IdRing()
  /** Streams that ended by themselves. */
  protected readonly endedIds = new IdRing()
  protected readonly liveness: Liveness
  /** What the peer may send on all streams together... */
  protected receiveWindow: number
  /** ...and the bytes taken off it that have not been given back yet. */
  protected consumedWindow = 0
  /** When the frames that are being handled were read. */
  protected readAtMs = 0
  /** The stream of the newest DATA or HEADERS frame. */
  #lastStream: S | undefined
  #lingerUntilMs = 0

  /** @param budget the memory for what waits for the peer, if it has one */
  constructor(socket: Socket, limits: Limits, probe: KeepaliveProbe | undefined, budget?: ResponseBudget) {
    this.socket = socket
    this.limits = limits
    this.receiveWindow = limits.connectionWindowBytes
    this.liveness = new Liveness(limits, probe)
    this.guard = new FloodGuard(limits)
    this.assembly = new AssemblyBudget(limits.grantBytesMax)
    this.output = new Output(socket, isTls(socket))
    this.sender = new Sender(this.output, limits, this.guard, budget)
    socket.setNoDelay(true)
    socket.setKeepAlive(true, limits.tcpKeepAliveMs)
    socket.on('end', () => this.lost('EOF'))
    socket.on('error', (error) => this.lost(error.message, error))
    socket.on('close', () => {
      this.lost('the connection is closed')
      this.onSocketClosed()
    })
  }

  /** A stream has left the map. */
  protected abstract onStreamRemoved(stream: Stream): void
  protected abstract onSocketClosed(): void
  /** The id for a GOAWAY: the last stream of the peer that was, or may have been, acted on. */
  protected abstract readonly lastProcessedId: number
  /** True while the peer should be held back: then the connection's window is not refilled. */
  protected abstract readonly withholdsWindow: boolean

  /** Charges the peer; closes the connection and returns false when it cannot pay. */
  protected charge(cost: number, balance = this.guard.frames): boolean {
    if (balance.spend(cost)) return true
    this.fail(ErrorCode.EnhanceYourCalm, 'too many frames without work')
    return false
  }

  // ---- windows

  /** Gives the connection's window back, in large steps. */
  protected returnWindow(): void {
    const owed = this.consumedWindow
    if (owed < this.limits.connectionWindowBytes / 4 || this.withholdsWindow || this.closed) return
    this.receiveWindow += owed
    this.consumedWindow = 0
    writeWindowUpdate(this.output, 0, owed)
  }

  /** Lets the peer send `bytes` more on a stream. */
  grantWindow(stream: Stream, bytes: number): void {
    if (this.closed) return
    stream.receiveWindow += bytes
    writeWindowUpdate(this.output, stream.id, bytes)
  }

  /** Counts bytes that `stream` stores. Resets it, and returns false, when the connection stores too many. */
  store(stream: Stream, bytes: number): boolean {
    if (this.assemblyBytes + bytes > this.limits.assemblyBytesMax) {
      this.resetStream(stream, ErrorCode.EnhanceYourCalm)
      return false
    }
    this.assemblyBytes += bytes
    return true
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

  /** Forgets a stream whose halves are both closed. */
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

  /** Ends a stream because of an error of the peer. */
  resetStream(stream: Stream, code: number): void {
    this.#reset(stream, code)
    stream.onReset(code, false)
    this.charge(FloodCost.streamError)
  }

  /** Ends a stream that we no longer need. */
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

  // ---- the end

  /** Ends the connection because of an error of the peer, with a GOAWAY that says which. */
  fail(code: number, text: string): void {
    if (this.closed) return
    writeGoAway(this.output, this.lastProcessedId, code, text)
    this.finish(`${errorCodeName(code)}: ${text}`)
  }

  /**
   * Sends what is written, then closes. Bytes that still arrive are read and dropped: unread ones would make the
   * kernel send a reset, which can destroy our last frames.
   */
  protected finish(reason: string): void {
    if (this.closed) return
    this.#lingerUntilMs = performance.now() + this.limits.goAwayLingerMs
    this.output.flush()
    this.lost(reason)
    this.socket.resume()
    this.socket.end()
  }

  /** The connection cannot be used any more: ends its streams. */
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
    const state = this.liveness.check(nowMs, this.socket, this.handshaken, this.streams.size > 0)
    if (state === 'ping') writePing(this.output, KEEPALIVE_PING, 0)
    else if (state !== 'ok') {
      this.lost(closeReasons[state])
      this.socket.destroy()
    } else if (this.sender.pendingBytes > 0) this.#sweepStalledStreams(nowMs)
  }

  #sweepStalledStreams(nowMs: number): void {
    const before = nowMs - this.sender.stallTimeoutMs
    for (const stream of this.streams.values())
      if (stream.pending !== undefined && stream.pending.movedAtMs <= before) this.onStalled(stream)
  }

  /** The peer takes nothing of what waits for it on a stream. */
  protected onStalled(stream: S): void {
    this.resetStream(stream, ErrorCode.InternalError)
  }
}
