import type { Socket } from 'node:net'
import type { Limits } from './limits.ts'

/** Pings on a silent connection. */
export interface KeepaliveProbe {
  /** Silence after which a ping is sent. */
  readonly intervalMs: number
  /** Time for the peer to answer it (or to send anything else) before the connection is closed. */
  readonly timeoutMs: number
  /** Whether to ping while no stream is open. */
  readonly withoutStreams: boolean
}

/** The state of a connection, and with it what its owner has to do. */
export type LivenessState = 'ok' | 'ping' | 'handshake timeout' | 'ping timeout' | 'stalled'

/** Judges whether the peer of a connection still reads and writes. It has no timer: its owner looks now and then. */
export class Liveness {
  /** Set by whoever reads bytes from the peer. */
  hasRead = false
  readonly #limits: Limits
  readonly #probe: KeepaliveProbe | undefined
  readonly #openedAtMs = performance.now()
  #readAtMs = this.#openedAtMs
  #pingSentAtMs = 0
  /** Bytes that the kernel had taken when that number last changed, or when nothing was left to take. */
  #takenBytes = 0
  #takenAtMs = this.#openedAtMs

  constructor(limits: Limits, probe: KeepaliveProbe | undefined) {
    this.#limits = limits
    this.#probe = probe
  }

  check(nowMs: number, socket: Socket, handshaken: boolean, hasStreams: boolean): LivenessState {
    if (!handshaken) {
      return nowMs - this.#openedAtMs >= this.#limits.handshakeTimeoutMs ? 'handshake timeout' : 'ok'
    }
    if (this.#isStalled(nowMs, socket)) return 'stalled'
    if (this.hasRead) {
      this.hasRead = false
      this.#readAtMs = nowMs
      this.#pingSentAtMs = 0
      return 'ok'
    }
    const probe = this.#probe
    if (probe === undefined) return 'ok'
    if (this.#pingSentAtMs > 0) return nowMs - this.#pingSentAtMs >= probe.timeoutMs ? 'ping timeout' : 'ok'
    if (nowMs - this.#readAtMs < probe.intervalMs || !(hasStreams || probe.withoutStreams)) return 'ok'
    this.#pingSentAtMs = nowMs
    return 'ping'
  }

  #isStalled(nowMs: number, socket: Socket): boolean {
    const waiting = socket.writableLength
    const taken = socket.bytesWritten - waiting
    if (waiting > 0 && taken === this.#takenBytes)
      return nowMs - this.#takenAtMs >= this.#limits.stallTimeoutMs
    this.#takenBytes = taken
    this.#takenAtMs = nowMs
    return false
  }
}
