/** Connections through an HTTP proxy (RFC 9110, 9.3.6). */
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { USER_AGENT } from '@etcd-ts/api'
import { withLookup } from '@etcd-ts/platform/dns'
import { TUNNEL_FAILED, firstAttempt, systemTexts } from '@etcd-ts/platform/error-texts'
import { type Address, type Proxy, parseProxy, proxyFor } from './proxy-rules.ts'

const KEEPALIVE_MS = 15_000

/** @returns a connection that is being opened through the environment's proxy; undefined if `target` needs none */
export function openTunnel(target: Address): Socket | undefined {
  const url = proxyFor(target, process.env)
  return url === undefined ? undefined : (new Tunnel(url, target) as Duplex as Socket)
}

/**
 * As much of a `Socket` as gRPC, HTTP and TLS use. They write to a socket while it connects, so the socket to the proxy
 * cannot be handed out: this one holds their bytes back until the proxy has agreed.
 */
class Tunnel extends Duplex {
  readonly #socket = new Socket()
  #isOpen = false
  #sentBytes = 0

  constructor(url: string, target: Address) {
    super({ allowHalfOpen: false })
    const proxy = parseProxy(url)
    const fail = (cause: Error): void => {
      const { code = '', message }: NodeJS.ErrnoException = firstAttempt(cause)
      const text = `proxy ${proxy ? textOf(proxy) : 'URL'} of HTTPS_PROXY: ${systemTexts[code] ?? message}`
      this.destroy(this.#isOpen ? cause : Object.assign(new Error(text), { code: TUNNEL_FAILED }))
    }
    this.#socket.on('error', fail)
    this.#open(proxy, textOf(target)).catch(fail)
  }

  async #open(proxy: Proxy | undefined, path: string): Promise<void> {
    // Imported lazily, because most runs need no HTTP/1.1.
    const { STATUS_CODES, request } = await import('node:http')
    if (proxy === undefined) throw new Error('invalid syntax')
    if (this.destroyed) return
    const { host, port, credentials } = proxy
    withLookup((lookup) => this.#socket.connect({ host, port, ...lookup }))
      .setNoDelay()
      .setKeepAlive(true, KEEPALIVE_MS)
    const headers = {
      Host: path,
      'User-Agent': USER_AGENT,
      Connection: 'keep-alive',
      ...(credentials && { 'Proxy-Authorization': `Basic ${Buffer.from(credentials).toString('base64')}` }),
    }
    const sent = request({ method: 'CONNECT', path, headers, createConnection: () => this.#socket }).end()
    const [{ statusCode }, , head] = (await once(sent, 'connect')) as [IncomingMessage, Socket, Buffer]
    if (statusCode !== 200)
      throw new Error(`CONNECT ${path}: ${statusCode} ${STATUS_CODES[statusCode!] ?? ''}`)
    this.#isOpen = true
    this.emit('connect')
    this.push(head)
    this.#socket.on('data', (chunk) => this.push(chunk) || this.#socket.pause())
    this.#socket.on('end', () => this.push(null))
  }

  get bytesRead(): number {
    return this.#socket.bytesRead
  }

  get bytesWritten(): number {
    return this.#sentBytes + this.writableLength
  }

  setNoDelay(): this {
    return this
  }

  setKeepAlive(): this {
    return this
  }

  override _read(): void {
    if (this.#isOpen) this.#socket.resume()
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    const write = (): void => {
      this.#socket.write(chunk, (error) => {
        this.#sentBytes += chunk.length
        done(error)
      })
    }
    if (this.#isOpen) write()
    else this.once('connect', write)
  }

  override _final(done: () => void): void {
    this.#socket.end(done)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy()
    done(error)
  }
}

function textOf({ host, port }: Address): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}
