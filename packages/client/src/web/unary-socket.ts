import type { Clock } from '../core/clock.ts'

export const IS_SERVER_RUNTIME = 'process' in globalThis && !('document' in globalThis)
/** Well below the idle timeouts of members and proxies, whose close could cross a request. In Node, a socket keeps the process alive. */
const IDLE_MS = IS_SERVER_RUNTIME ? 200 : 20_000
/** The close code for a message that was not read because of its size (RFC 6455 section 7.4.1). */
export const TOO_BIG = 1009

export interface UnarySocketOptions {
  readonly clock: Clock
  readonly closing: AbortSignal
  /** Called once, when the socket takes no further calls. */
  readonly onRetired: () => void
}

interface Call {
  readonly requestLength: number
  response: string
  resolve(response: string | undefined): void
  reject(error: unknown): void
}

/** The client's end of `UNARY_SUBPROTOCOL`. */
export class UnarySocket {
  readonly #socket: WebSocket
  readonly #options: UnarySocketOptions
  readonly #calls = new Map<number, Call>()
  #nextId = 0
  /** Includes cancelled calls. A shorter request may have been applied, and must not be sent again as too large. */
  #requestLengthMax = 0
  #isRetired = false
  #idleTimer: { cancel(): void } | undefined

  constructor(socket: WebSocket, options: UnarySocketOptions) {
    this.#socket = socket
    this.#options = options
    socket.addEventListener('message', ({ data }) => this.#onText(String(data)))
    socket.addEventListener('close', ({ code }) => this.#onClose(code))
    options.closing.addEventListener('abort', this.#retire)
    this.#closeIfIdle()
  }

  /** @returns undefined if the request is too large @throws if `signal` aborts, or the socket closes ahead of the response */
  async call(request: string, signal: AbortSignal): Promise<string | undefined> {
    signal.throwIfAborted()
    const id = this.#nextId++
    this.#idleTimer?.cancel()
    try {
      return await new Promise((resolve, reject) => {
        if (this.#socket.readyState !== this.#socket.OPEN) throw new Error('the WebSocket is closing')
        this.#calls.set(id, { requestLength: request.length, response: '', resolve, reject })
        signal.addEventListener('abort', () => reject(signal.reason as Error))
        this.#requestLengthMax = Math.max(this.#requestLengthMax, request.length)
        this.#socket.send(`${id} ${request}`)
      })
    } catch (error) {
      // After a timeout, the connection may be dead. Closing it also cancels the call on the member.
      this.#retire()
      throw error
    } finally {
      this.#calls.delete(id)
      this.#closeIfIdle()
    }
  }

  #onText(text: string): void {
    const at = text.search(/[ +]/)
    const call = this.#calls.get(Number(text.slice(0, at)))
    if (call === undefined) return
    call.response += text.slice(at + 1)
    if (text[at] === ' ') call.resolve(call.response)
  }

  #onClose(code: number): void {
    this.#retire()
    const calls = [...this.#calls.values()].sort((a, b) => a.requestLength - b.requestLength)
    if (code === TOO_BIG && calls.at(-1)?.requestLength === this.#requestLengthMax)
      calls.pop()?.resolve(undefined)
    for (const call of calls) call.reject(new Error(`the WebSocket was closed with code ${code}`))
  }

  readonly #retire = (): void => {
    if (this.#isRetired) return
    this.#isRetired = true
    this.#options.closing.removeEventListener('abort', this.#retire)
    this.#options.onRetired()
    this.#closeIfIdle()
  }

  #closeIfIdle(): void {
    if (this.#calls.size > 0) return
    this.#idleTimer?.cancel()
    if (this.#isRetired) this.#socket.close()
    else this.#idleTimer = this.#options.clock.setTimer(IDLE_MS, this.#retire)
  }
}
