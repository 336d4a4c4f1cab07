// An HTTP/1 client that sends a request as it is given, and keeps what other clients hide of the response.
import { readFileSync } from 'node:fs'
import { type Socket, connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { type Scope, freeAfter } from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'

export interface Address {
  readonly port: number
  readonly hasTls: boolean
}

export type Field = readonly [name: string, value: string]

export interface RawResponse {
  readonly statusLine: string
  readonly headers: readonly Field[]
  /** Latin-1, like all text here. */
  readonly body: string
  /** Empty unless the body is chunked. */
  readonly chunks: readonly string[]
  readonly trailers: readonly Field[]
}

export const ca = readFileSync(localhost.certFile)

export class RawHttp {
  readonly socket: Socket
  #unread = ''
  #isEnded = false
  #onChange = (): void => undefined

  constructor(scope: Scope, { port, hasTls }: Address) {
    const options = { port, host: '127.0.0.1', noDelay: true }
    const socket = (this.socket = hasTls ? connectTls({ ...options, ca }) : connect(options))
    freeAfter(scope, () => void socket.destroy())
    socket.setEncoding('latin1').on('data', (text: string) => {
      this.#unread += text
      this.#onChange()
    })
    socket.on('error', () => undefined) // `close` follows
    socket.on('close', () => {
      this.#isEnded = true
      this.#onChange()
    })
  }

  /** Resolves when the kernel has the bytes, or the connection has failed. */
  send(text: string): Promise<void> {
    return new Promise((resolve) => this.socket.write(text, 'latin1', () => resolve()))
  }

  /**
   * @param isHead whether the request's method was HEAD
   * @param lines stops reading a response that does not end after this many lines of its chunks
   * @returns undefined if the connection closes before a status line
   */
  async response({ isHead = false, lines = Infinity } = {}): Promise<RawResponse | undefined> {
    const statusLine = await this.#line()
    if (statusLine === '') return undefined
    const headers = await this.#fields()
    const valueOf = (wanted: string): string | undefined => headers.find(([name]) => name === wanted)?.[1]
    const head = { statusLine, headers, body: '', chunks: [], trailers: [] }
    if (isHead || / (1..|204) /.test(statusLine)) return head
    if (valueOf('Transfer-Encoding') !== 'chunked')
      return { ...head, body: await this.#take(Number(valueOf('Content-Length') ?? Infinity)) }
    const chunks: string[] = []
    while (chunks.filter((chunk) => chunk.endsWith('\n')).length < lines) {
      const size = Number(`0x${await this.#line()}`)
      if (size === 0) return { ...head, body: chunks.join(''), chunks, trailers: await this.#fields() }
      const chunk = await this.#take(size + 2)
      if (chunk.slice(size) !== '\r\n') throw new Error(`chunk ${chunks.length + 1} is malformed or cut off`)
      chunks.push(chunk.slice(0, size))
    }
    return { ...head, body: chunks.join(''), chunks }
  }

  /** Waits until the server has closed the connection. @returns what has not been read */
  rest(): Promise<string> {
    return this.#take(Infinity)
  }

  async #fields(): Promise<Field[]> {
    const fields: Field[] = []
    for (let line = await this.#line(); line !== ''; line = await this.#line())
      fields.push([line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()])
    return fields
  }

  async #line(): Promise<string> {
    await this.#until(() => this.#unread.includes('\r\n'))
    return (await this.#take(this.#unread.indexOf('\r\n') + 2)).slice(0, -2)
  }

  async #take(length: number): Promise<string> {
    await this.#until(() => this.#unread.length >= length)
    const text = this.#unread.slice(0, length)
    this.#unread = this.#unread.slice(text.length)
    return text
  }

  async #until(isDone: () => boolean): Promise<void> {
    while (!isDone() && !this.#isEnded) await new Promise<void>((resolve) => (this.#onChange = resolve))
  }
}
