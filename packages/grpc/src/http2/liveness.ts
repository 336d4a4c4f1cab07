import type { Socket } from 'node:net'
import { takenBytes } from '@etcd-ts/platform/sockets'
import type { Limits } from './limits.ts'

export interface KeepaliveProbe {
  /** Time without received bytes after which a PING is sent. */
  readonly intervalMs: number
  /** The connection is closed if nothing is received within this time of the PING. */
  readonly timeoutMs: number
  readonly withoutStreams: boolean
}

/** The result of a check: `ping` asks the owner to send a PING, and the last three to close the connection. */
export type LivenessState = 'ok' | 'ping' | 'handshake timeout' | 'ping timeout' | 'stalled'

/** Detects a peer that has stopped reading or writing. It has no timer; the connection calls `check` periodically. */
export class Liveness {
  /** Set by the connection whenever it receives bytes. */
  hasRead = false
  readonly #limits: Limits
  readonly #probe: KeepaliveProbe | undefined
  readonly #openedAtMs: number
  #readAtMs: number
  #pingSentAtMs = 0
  /** Total bytes that the kernel had accepted at the last check that saw progress, or -1 if it saw an empty buffer. */
  #takenBytes = 0
  #takenAtMs: number

  constructor(limits: Limits, probe: KeepaliveProbe | undefined, nowMs: number) {
    this.#openedAtMs = this.#readAtMs = this.#takenAtMs = nowMs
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

  /** When the socket was last seen to accept bytes, or to have none waiting. */
  get takenAtMs(): number {
    return this.#takenAtMs
  }

  #isStalled(nowMs: number, socket: Socket): boolean {
    const waiting = socket.writableLength
    const taken = waiting > 0 ? takenBytes(socket) : -1
    if (waiting > 0 && taken === this.#takenBytes)
      return nowMs - this.#takenAtMs >= this.#limits.stallTimeoutMs
    this.#takenBytes = taken
    this.#takenAtMs = nowMs
    return false
  }
}
