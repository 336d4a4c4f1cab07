// A caller without credentials, who sends single requests to a listener on this host.
import * as http from 'node:http'
import * as http2 from 'node:http2'
import * as net from 'node:net'
import * as tls from 'node:tls'
import { type Scope, type TlsFiles, freeAfter } from '@etcd-ts/testkit'
import { pemsOf } from '../certificates/test-ca.ts'

export interface Door {
  /** A TCP port, or the path of a Unix socket. */
  readonly address: number | string
  readonly hasTls: boolean
}

/** The listener has rejected the connection, or has no such method or route. */
export const NOT_SERVED = 'not served'

const UNIMPLEMENTED = '12'

export class Stranger {
  readonly #connect: (protocol: string) => net.Socket
  readonly #agent = new http.Agent({ keepAlive: true })
  #session: http2.ClientHttp2Session | undefined
  /** A listener rejects a certificate before it reads a request, so further handshakes would only take time. */
  #isCertificateRejected = false

  constructor(scope: Scope, { address, hasTls }: Door, certificate?: TlsFiles) {
    const target = typeof address === 'string' ? { path: address } : { host: '127.0.0.1', port: address }
    const options = {
      ...target,
      secureContext: tls.createSecureContext(certificate && pemsOf(certificate)),
      rejectUnauthorized: false,
    }
    this.#connect = (protocol) =>
      hasTls ? tls.connect({ ...options, ALPNProtocols: [protocol] }) : net.connect(target)
    this.#agent.createConnection = () => this.#connect('http/1.1')
    freeAfter(scope, () => {
      this.#agent.destroy()
      this.#session?.destroy()
    })
  }

  /** @returns `NOT_SERVED`, `error` and the status message, or `ok` and the first response */
  call(path: string, message: Uint8Array): Promise<string> {
    this.#session ??= http2
      .connect('http://localhost', { createConnection: () => this.#connect('h2') })
      .on('error', () => undefined)
    if (this.#session.destroyed || this.#session.closed) return Promise.resolve(NOT_SERVED)
    const prefix = Buffer.alloc(5)
    prefix.writeUInt32BE(message.length, 1)
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    })
    stream.write(Buffer.concat([prefix, message]))
    if (!/\/(?:Watch|LeaseKeepAlive)$/.test(path)) stream.end()
    return new Promise<string>((resolve) => {
      const onHeaders = (headers: http2.IncomingHttpHeaders): void => {
        const [status, text] = [headers['grpc-status'], String(headers['grpc-message'])]
        if (status === UNIMPLEMENTED || Number(headers[':status']) >= 400) resolve(NOT_SERVED)
        else if (status !== undefined) resolve(status === '0' ? 'ok' : `error ${decodeURIComponent(text)}`)
      }
      stream.on('response', onHeaders).on('trailers', onHeaders)
      stream.on('data', (data: Buffer) => resolve(`ok ${data.toString('latin1')}`))
      stream.on('error', () => undefined).on('close', () => resolve(NOT_SERVED))
    }).finally(() => stream.close(http2.constants.NGHTTP2_CANCEL))
  }

  /** @returns `NOT_SERVED`, or the status and the beginning of the body */
  request(method: string, path: string, body: Uint8Array): Promise<string> {
    if (this.#isCertificateRejected) return Promise.resolve(NOT_SERVED)
    const headers = { 'content-type': 'application/json', 'content-length': body.length }
    return new Promise((resolve) => {
      const request = http.request({ agent: this.#agent, method, path, headers }, (response) => {
        const { statusCode } = response.on('error', () => undefined)
        this.#isCertificateRejected = 'x-etcd-tls-alert' in response.headers
        if (statusCode === 404 || this.#isCertificateRejected) resolve(NOT_SERVED)
        response.once('data', (data: Buffer) => resolve(`${statusCode} ${data.toString()}`))
        response.once('close', () => resolve(`${statusCode} `))
      })
      request.on('error', () => resolve(NOT_SERVED)).end(body)
    })
  }
}
