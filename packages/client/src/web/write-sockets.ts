/**
 * A browser sends a `fetch` again if its connection closes ahead of the response, and shows only the second response. It
 * never repeats a WebSocket message, so writes use WebSockets.
 */
import { UNARY_SUBPROTOCOL } from '@etcd-ts/api'
import type { Clock } from '../core/clock.ts'
import { OPEN_TIMEOUT_MS, newSocket, opens } from './open-socket.ts'

/** As for HTTP/1.1. Browsers open WebSockets one at a time, and add delays when many are waiting. */
const SOCKETS_MAX = 6
/** Well below the idle timeouts of members and proxies, whose close could cross a write. */
const IDLE_MS = 10_000
/** The close code for a message that the member has not read because of its size (RFC 6455 section 7.4.1). */
const TOO_BIG = 1009

interface IdleSocket {
  readonly socket: WebSocket
  /** A handshake fixes the method and the token. */
  readonly key: string
  readonly timer: { cancel(): void }
}

/** The WebSockets for the writes to one endpoint. Each carries one write at a time. */
export class WriteSockets {
  /** Whether the endpoint has ever accepted one. etcd does not, nor does a proxy that forwards no upgrades. */
  hasOpened = false
  readonly #clock: Clock
  readonly #idle = new Set<IdleSocket>()
  readonly #waiting = new Set<() => void>()
  #busy = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * @returns the response, or undefined if the member has certainly not received the request
   * @throws if `signal` aborts, or the socket closes ahead of the response
   */
  async send(
    url: string,
    token: string | undefined,
    request: string,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    signal.throwIfAborted()
    if (this.#busy < SOCKETS_MAX) this.#busy++
    else await this.#turn(signal)
    try {
      const key = `${url} ${token}`
      const socket = this.#take(key) ?? (await this.#open(url, token, signal))
      if (socket === undefined) return undefined
      const response = await exchange(socket, request, signal)
      this.#keep(socket, key)
      return response
    } finally {
      const [next] = this.#waiting
      if (next === undefined) this.#busy--
      else next()
    }
  }

  closeIdle(): void {
    for (const idle of this.#idle) this.#remove(idle).close()
  }

  #turn(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const wake = (): void => {
        this.#waiting.delete(wake)
        if (signal.aborted) reject(signal.reason as Error)
        else resolve()
      }
      this.#waiting.add(wake)
      signal.addEventListener('abort', wake)
    })
  }

  /** Tries twice, so that one lost connection is not taken for a lack of support. */
  async #open(url: string, token: string | undefined, signal: AbortSignal): Promise<WebSocket | undefined> {
    const clock = this.#clock
    const deadlineMs = clock.monotonicMs() + OPEN_TIMEOUT_MS / 2
    for (let left = 2; left > 0 && !signal.aborted && clock.monotonicMs() < deadlineMs; left--) {
      let socket: WebSocket
      try {
        socket = newSocket(url, token, UNARY_SUBPROTOCOL)
      } catch {
        return undefined // the runtime has no WebSocket, or the page's policy forbids it
      }
      if ((await opens(socket, signal, clock)) && socket.protocol === UNARY_SUBPROTOCOL) {
        this.hasOpened = true
        return socket
      }
      socket.close()
    }
    return undefined
  }

  #take(key: string): WebSocket | undefined {
    const idle = [...this.#idle].findLast(
      (each) => each.key === key && each.socket.readyState === WebSocket.OPEN,
    )
    return idle && this.#remove(idle)
  }

  #keep(socket: WebSocket, key: string): void {
    const idle: IdleSocket = {
      socket,
      key,
      timer: this.#clock.setTimer(IDLE_MS, () => this.#remove(idle).close()),
    }
    this.#idle.add(idle)
  }

  #remove(idle: IdleSocket): WebSocket {
    this.#idle.delete(idle)
    idle.timer.cancel()
    return idle.socket
  }
}

/** `signal` belongs to this call alone, and does not abort after it. */
function exchange(socket: WebSocket, request: string, signal: AbortSignal): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      socket.close()
      reject(signal.reason as Error)
    }
    if (signal.aborted) return abort()
    signal.addEventListener('abort', abort)
    socket.onmessage = ({ data }) => resolve(String(data))
    socket.onclose = ({ code }) =>
      code === TOO_BIG ? resolve(undefined) : reject(new Error(`the WebSocket was closed with code ${code}`))
    socket.send(request)
  })
}
