import { STATUS_CODES } from 'node:http'
import { type Audit, originOf } from '../audit/audit.ts'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'

const UNAUTHORIZED = 401

/** Records v2 requests in the audit log: every write, and every request rejected as unauthorized. */
export class V2Audit {
  readonly #audit: Pick<Audit, 'write'>
  readonly #users = new WeakMap<HttpRequest, string>()

  constructor(audit: Pick<Audit, 'write'>) {
    this.#audit = audit
  }

  identify(request: HttpRequest, user: string): void {
    this.#users.set(request, user)
  }

  /** @returns a wrapper to use in place of `response`. It writes the audit record before the response is sent. */
  follow(request: HttpRequest, response: HttpResponse, path: string): HttpResponse {
    const { method = '', socket } = request
    const isChange = method !== 'GET' && method !== 'HEAD'
    const origin = originOf(socket)
    return new AuditedResponse(response, (index) => {
      const { statusCode } = response
      if (!isChange && statusCode !== UNAUTHORIZED) return
      const isDone = statusCode < 400
      this.#audit.write(this.#users.get(request), origin, {
        method,
        request: { path },
        index: isDone ? index : undefined,
        result: isDone ? 'ok' : `${statusCode} ${STATUS_CODES[statusCode] ?? ''}`,
      })
    })
  }
}

/** A response that calls a hook just before it ends. */
class AuditedResponse implements HttpResponse {
  readonly #response: HttpResponse
  readonly #onEnd: (index: number | undefined) => void
  #index: number | undefined

  /** @param onEnd receives the X-Etcd-Index header, if it was set */
  constructor(response: HttpResponse, onEnd: (index: number | undefined) => void) {
    this.#response = response
    this.#onEnd = onEnd
  }

  setHeader(name: string, value: string | number): void {
    if (name === 'X-Etcd-Index') this.#index = Number(value)
    this.#response.setHeader(name, value)
  }

  end(body?: string): void {
    this.#onEnd(this.#index)
    this.#response.end(body)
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
  flushHeaders(): void {
    this.#response.flushHeaders()
  }
  write(chunk: string): boolean {
    return this.#response.write(chunk)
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
