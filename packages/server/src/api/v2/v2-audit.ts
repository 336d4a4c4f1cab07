import { STATUS_CODES } from 'node:http'
import type { Barrier } from '@etcd-ts/platform'
import { AUDIT_BLOCKED, type Audit, originOf } from '../../state-machine/audit/audit.ts'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import { sendMessage } from './responses.ts'

const UNAUTHORIZED = 401

/** Records v2 requests in the audit log: every write, and every request rejected as unauthorized. */
export class V2Audit {
  readonly #audit: Audit
  readonly #barrier: Barrier
  readonly #users = new WeakMap<HttpRequest, string>()

  constructor(audit: Audit, barrier: Barrier) {
    this.#barrier = barrier
    this.#audit = audit
  }

  identify(request: HttpRequest, user: string): void {
    this.#users.set(request, user)
  }

  /** Responds with 503 to a write while the audit log cannot be written. @returns whether it did */
  rejects(request: HttpRequest, response: HttpResponse): boolean {
    if (!this.#audit.isBlocked || isRead(request)) return false
    sendMessage(response, 503, AUDIT_BLOCKED)
    return true
  }

  /** @returns a wrapper to use in place of `response`. It writes the audit record before the response is sent. */
  follow(request: HttpRequest, response: HttpResponse, path: string): HttpResponse {
    const { method = '', socket } = request
    const origin = originOf(socket)
    return new AuditedResponse(response, (index, end) => {
      const { statusCode } = response
      const isDenied = statusCode === UNAUTHORIZED
      if (isRead(request) && !isDenied) return end()
      const isDone = statusCode < 400
      const record = {
        method,
        request: { path },
        index: isDone ? index : undefined,
        result: isDone ? 'ok' : `${statusCode} ${STATUS_CODES[statusCode] ?? ''}`,
      }
      this.#audit.write(this.#users.get(request), origin, record, !isDenied)
      // A closed connection tells the client that the outcome is unknown.
      const sent = this.#audit
        .written()
        .then((isWritten) => (isWritten || !isDone ? end() : response.destroy()))
      this.#barrier.watch(sent, () => response.destroy())
    })
  }
}

function isRead({ method }: HttpRequest): boolean {
  return method === 'GET' || method === 'HEAD'
}

/** Receives the X-Etcd-Index header, if it was set, and the function that ends the response. */
type EndHook = (index: number | undefined, end: () => void) => void

/** A response that leaves its end to a hook. */
class AuditedResponse implements HttpResponse {
  readonly #response: HttpResponse
  readonly #onEnd: EndHook
  #index: number | undefined

  constructor(response: HttpResponse, onEnd: EndHook) {
    this.#response = response
    this.#onEnd = onEnd
  }

  setHeader(name: string, value: string | number): void {
    if (name === 'X-Etcd-Index') this.#index = Number(value)
    this.#response.setHeader(name, value)
  }

  end(body?: string): void {
    this.#onEnd(this.#index, () => this.#response.end(body))
  }

  get statusCode(): number {
    return this.#response.statusCode
  }
  set statusCode(status: number) {
    this.#response.statusCode = status
  }
  get headersSent(): boolean {
    return this.#response.headersSent
  }
  get destroyed(): boolean {
    return this.#response.destroyed
  }
  get writableNeedDrain(): boolean {
    return this.#response.writableNeedDrain
  }
  get chunkedEncoding(): boolean {
    return this.#response.chunkedEncoding === true
  }
  set chunkedEncoding(isChunked: boolean) {
    this.#response.chunkedEncoding = isChunked
  }
  flushHeaders(): void {
    this.#response.flushHeaders()
  }
  write(chunk: string): boolean {
    return this.#response.write(chunk)
  }
  cancelOnHalfClose(): void {
    this.#response.cancelOnHalfClose?.()
  }
  destroy(): void {
    this.#response.destroy()
  }
  on(event: 'close', listener: () => void): void {
    this.#response.on(event, listener)
  }
  once(event: 'drain', listener: () => void): void {
    this.#response.once(event, listener)
  }
}
