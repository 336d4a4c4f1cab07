/**
 * A browser sends a `fetch` again if its connection closes ahead of the response, and shows only the second response. It
 * never repeats a WebSocket message, so writes use WebSockets.
 */
import { UNARY_SUBPROTOCOL } from '@etcd-ts/api'
import { withAnySignal } from '../core/async.ts'
import type { Clock } from '../core/clock.ts'
import { OPEN_TIMEOUT_MS, newSocket, obtainCookies, opens, probe } from './open-socket.ts'
import { UnarySocket } from './unary-socket.ts'

/** How long an endpoint counts as one without the subprotocol. It may be upgraded, or have failed only briefly. */
const UNSUPPORTED_MS = 300_000
/** A member may close the socket of a longer request, so those do not share one with the others. */
const ACCEPTED_LENGTH = 2 * 1024 * 1024

export interface WriteSocketsOptions {
  readonly clock: Clock
  /** Closes the sockets. */
  readonly closing: AbortSignal
  /** Called once, if the endpoint turns out to be etcd, or a proxy that forwards no upgrades. */
  readonly onUnsupported: () => void
}

/** The WebSockets for the writes to one endpoint. A handshake fixes the method and the token, so each pair has its own. */
export class WriteSockets {
  readonly #options: WriteSocketsOptions
  readonly #sockets = new Map<string, Promise<UnarySocket | undefined>>()
  #hasOpened = false
  #hasWarned = false
  #unsupportedSinceMs = -Infinity

  constructor(options: WriteSocketsOptions) {
    this.#options = options
  }

  get mayBeSupported(): boolean {
    // A proxy may have rejected the last probe only because a session had expired, so each write probes again.
    if (this.#hasOpened) return true
    return (
      typeof WebSocket !== 'undefined' &&
      this.#options.clock.monotonicMs() - this.#unsupportedSinceMs > UNSUPPORTED_MS
    )
  }

  /**
   * @param signal must belong to this call alone
   * @returns the response, or undefined if no WebSocket can carry the request
   * @throws if `signal` aborts, or the connection fails
   */
  async send(
    url: string,
    token: string | undefined,
    request: string,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    signal.throwIfAborted()
    const socket = await new Promise<UnarySocket | undefined>((resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason as Error))
      this.#socketFor(url, token, request.length > ACCEPTED_LENGTH).then(resolve, reject)
    })
    return socket?.call(request, signal)
  }

  /** Records that the endpoint has served a write over `fetch`, after `send` had found no socket for it. */
  fetched(): void {
    if (!this.#hasOpened) this.#warn()
  }

  #warn(): void {
    if (!this.#hasWarned) this.#options.onUnsupported()
    this.#hasWarned = true
  }

  #socketFor(url: string, token: string | undefined, isLarge: boolean): Promise<UnarySocket | undefined> {
    const key = `${url} ${token} ${isLarge}`
    const forget = (): void => void this.#sockets.delete(key)
    if (!this.#sockets.has(key)) {
      const opening = withAnySignal([this.#options.closing], async (signal) => {
        const socket = await this.#open(url, token, signal).catch((error: unknown) => {
          // A proxy may pass on nothing but certain POSTs. The endpoint may also be down, so the next write probes again.
          if (this.#hasOpened || !(error instanceof TypeError)) throw error
          return undefined
        })
        return socket && new UnarySocket(socket, { ...this.#options, onRetired: forget })
      })
      this.#sockets.set(key, opening)
      opening.then((socket) => socket ?? forget(), forget)
    }
    return this.#sockets.get(key)!
  }

  /** Tries again after a quick failure, so that one lost connection is not taken for a lack of support. */
  async #open(url: string, token: string | undefined, signal: AbortSignal): Promise<WebSocket | undefined> {
    const { clock } = this.#options
    const retryUntilMs = clock.monotonicMs() + OPEN_TIMEOUT_MS / 2
    for (let left = 2; await probe(url, token, signal, clock); left--) {
      let socket: WebSocket
      try {
        socket = newSocket(url, token, UNARY_SUBPROTOCOL)
      } catch {
        break // the token is no valid subprotocol
      }
      if ((await opens(socket, signal, clock)) && socket.protocol === UNARY_SUBPROTOCOL) {
        this.#hasOpened = true
        return socket
      }
      socket.close()
      signal.throwIfAborted()
      if (left > 0 && clock.monotonicMs() < retryUntilMs) {
        await obtainCookies(url, token, signal, clock)
        continue
      }
      if (this.#hasOpened) throw new Error('the WebSocket handshake has failed')
      break
    }
    this.#warn()
    this.#unsupportedSinceMs = clock.monotonicMs()
    return undefined
  }
}
