import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { Clock, Timer } from '@etcd-ts/platform'
import type { SeededRandom } from '../base/seeded-random.ts'
import type { SimProcess } from './sim-member.ts'

/** The process that has a socket. */
export type SocketOwner = Pick<SimProcess, 'clock' | 'isAlive' | 'whenAwake' | 'onDeath'>

/** What a socket needs of its network. */
export interface Wire {
  readonly clock: Clock
  readonly random: SeededRandom
  delayMs(from: string, to: string): number
  loses(from: string, to: string, sizeBytes: number): boolean
}

/** What the kernel accepts before a write has to wait. */
const BUFFER_BYTES = 64 * 1024
const RETRANSMIT_MIN_MS = 200
const RETRANSMIT_MAX_MS = 6400
/** Node sends ten keep-alive probes, a second apart. */
const KEEPALIVE_PROBES_MS = 10_000

export function socketError(code: string): Error {
  return Object.assign(new Error(code), { code })
}

/**
 * One end of a TCP connection. Bytes arrive in order, joined and split anywhere. A lost segment holds up those behind
 * it, and is sent again with exponential backoff, so an old connection recovers later than a new one.
 */
export class SimSocket extends Duplex {
  readonly localAddress: string
  /** The other end, once it is connected. */
  peer: SimSocket | undefined
  bytesRead = 0
  timeout = 0
  readonly #wire: Wire
  readonly #owner: SocketOwner
  #unsent: (Buffer | 'FIN' | 'RST')[] = []
  #unsentBytes = 0
  #acceptedBytes = 0
  #onAccepted: (() => void) | undefined
  #isSending = false
  #retransmitMs = RETRANSMIT_MIN_MS
  #isFull = false
  #isClosed = false
  #isMuted = false
  #keepAliveMs: number | undefined
  #idleTimer: Timer | undefined
  #trigger: { readonly atByte: number; run(): void } | undefined

  constructor(wire: Wire, owner: SocketOwner, host: string, allowHalfOpen: boolean) {
    // The default high-water mark depends on the release of Node.
    super({ allowHalfOpen, highWaterMark: BUFFER_BYTES })
    this.#wire = wire
    this.#owner = owner
    this.localAddress = host
  }

  // ---- what Node and the product use of a `Socket`

  get asSocket(): Socket {
    return this as unknown as Socket
  }

  get connecting(): boolean {
    return this.peer === undefined && !this.destroyed
  }

  get remoteAddress(): string | undefined {
    return this.peer?.localAddress
  }

  get bytesWritten(): number {
    return this.#acceptedBytes + this.writableLength
  }

  readonly setNoDelay = (): this => this
  readonly ref = (): this => this
  readonly unref = (): this => this

  setKeepAlive(_isOn: boolean, idleMs: number | undefined): this {
    this.#keepAliveMs = idleMs
    return this
  }

  setTimeout(timeoutMs: number, onTimeout?: () => void): this {
    this.timeout = timeoutMs
    if (onTimeout !== undefined) this[timeoutMs === 0 ? 'off' : 'once']('timeout', onTimeout)
    this.#restartIdleTimer()
    return this
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    if (this.#isClosed) return
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    this.#unsentBytes += bytes.length
    if (bytes.length > 0) this.#send(bytes)
    this.#onAccepted = () => {
      this.#acceptedBytes += bytes.length
      this.#restartIdleTimer()
      done()
    }
    if (this.#hasRoom) this.#accept()
  }

  override _final(done: () => void): void {
    if (!this.#isClosed) this.#send('FIN')
    done()
  }

  override _read(): void {
    this.#isFull = false
    if (this.peer !== undefined) this.peer.#sendLater()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#closeInKernel()
    this.#wire.clock.soon(() => {
      this.#accept()
      done(error)
    })
  }

  // ---- for the network and its faults

  establish(peer: SimSocket): void {
    this.peer = peer
    this.#owner.whenAwake(() => {
      if (this.destroyed) return
      this.emit('connect')
      if (this.#hasRoom) this.#accept()
    })
    this.#sendLater()
  }

  /** What the kernel does for a process that closes the socket or exits. */
  #closeInKernel(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#idleTimer?.cancel()
    const isAbrupt = this.readableLength > 0 || this.#onAccepted !== undefined
    if (isAbrupt) this.#unsent = []
    this.#send(isAbrupt ? 'RST' : 'FIN')
    this._read()
  }

  /** Closes this end without a word. The other end is half open until it sends something. */
  vanish(): void {
    this.#isClosed = true
    this.#unsent = []
    this.#fail('ECONNRESET')
    if (this.peer !== undefined) this.peer.#failByKeepAlive()
    this._read()
  }

  /** Nothing that this end sends arrives any more, as when a firewall has forgotten the connection. */
  mute(): void {
    this.#isMuted = true
    for (const end of [this, this.peer!]) end.#failByKeepAlive()
  }

  /** Calls `run` when exactly `count` more bytes have arrived. */
  afterBytes(count: number, run: () => void): void {
    this.#trigger = { atByte: this.bytesRead + count, run }
  }

  /** A connection with unacknowledged bytes sends no probes, and retransmits for longer than a simulation lasts. */
  #failByKeepAlive(): void {
    if (this.#keepAliveMs === undefined) return
    this.#wire.clock.setTimer(this.#keepAliveMs + KEEPALIVE_PROBES_MS, () => {
      if (this.#unsentBytes === 0) this.#fail('ETIMEDOUT')
    })
  }

  #fail(code: string): void {
    this.#owner.whenAwake(() => this.destroy(socketError(code)))
  }

  #restartIdleTimer(): void {
    this.#idleTimer?.cancel()
    if (this.timeout > 0 && !this.#isClosed)
      this.#idleTimer = this.#owner.clock.setTimer(this.timeout, () => this.emit('timeout'))
  }

  get #hasRoom(): boolean {
    return this.peer !== undefined && this.#unsentBytes <= BUFFER_BYTES
  }

  #accept(): void {
    const accepted = this.#onAccepted
    this.#onAccepted = undefined
    accepted?.()
  }

  #send(segment: Buffer | 'FIN' | 'RST'): void {
    this.#unsent.push(segment)
    this.#sendLater()
  }

  #sendLater(delayMs?: number): void {
    if (this.#isSending || this.#unsent.length === 0 || this.peer === undefined) return
    this.#isSending = true
    const wire = this.#wire
    wire.clock.setTimer(delayMs ?? wire.delayMs(this.localAddress, this.peer.localAddress), () => {
      this.#isSending = false
      this.#transmit(this.peer!)
    })
  }

  #transmit(peer: SimSocket): void {
    const [first] = this.#unsent
    if (first === undefined || this.#isMuted || (peer.#isFull && first !== 'RST')) return
    if (this.#wire.loses(this.localAddress, peer.localAddress, first.length)) {
      this.#sendLater(this.#retransmitMs)
      this.#retransmitMs = Math.min(2 * this.#retransmitMs, RETRANSMIT_MAX_MS)
      return
    }
    this.#retransmitMs = RETRANSMIT_MIN_MS
    if (peer.#isClosed) {
      this.#unsent = []
      if (!this.#isClosed) peer.#send('RST')
    } else if (typeof first === 'string') {
      this.#unsent.shift()
      if (first === 'RST') peer.#fail('ECONNRESET')
      else peer.#owner.whenAwake(() => peer.push(null) || peer.read(0))
    } else {
      peer.#receive(this.#take((peer.#trigger?.atByte ?? Infinity) - peer.bytesRead))
      if (this.#onAccepted !== undefined) this.#owner.whenAwake(() => this.#hasRoom && this.#accept())
    }
    this.#sendLater()
  }

  #take(bytesMax: number): Buffer {
    const { random } = this.#wire
    const unsent = this.#unsent
    let left = Math.min(bytesMax, BUFFER_BYTES, this.#unsentBytes)
    if (random.chance(0.1)) left = random.between(1, left)
    const taken: Buffer[] = []
    for (let next = unsent[0]; left > 0 && next instanceof Buffer; next = unsent[0]) {
      const piece = next.subarray(0, left)
      if (piece.length < next.length) unsent[0] = next.subarray(left)
      else unsent.shift()
      taken.push(piece)
      left -= piece.length
      this.#unsentBytes -= piece.length
    }
    return taken.length === 1 ? taken[0]! : Buffer.concat(taken)
  }

  #receive(bytes: Buffer): void {
    // Nothing more arrives until a paused process has read these.
    this.#isFull = true
    this.bytesRead += bytes.length
    const trigger = this.#trigger?.atByte === this.bytesRead ? this.#trigger : undefined
    if (trigger !== undefined) this.#trigger = undefined
    this.#owner.whenAwake(() => {
      if (this.#isClosed) return
      this.#restartIdleTimer()
      if (this.push(bytes)) this._read()
      trigger?.run()
    })
  }
}
