import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http'
import type { Socket } from 'node:net'
import { urlToHttpOptions } from 'node:url'
import type { Clock } from '@etcd-ts/platform'
import { startRequest } from '@etcd-ts/platform/http-request'
import { dialerOf } from '@etcd-ts/platform/tls'
import { readBody } from '../../../api/http/whole-body.ts'

/** An HTTP request to a server that is not a member of the cluster. */
export interface Exchange {
  readonly url: URL
  readonly method: 'GET' | 'PUT'
  readonly form?: URLSearchParams
  /** Timeout for one request, including its response body. */
  readonly timeoutMs: number
  readonly proxy: URL | undefined
  readonly clock: Clock
}

export interface ExchangeResponse {
  readonly status: number
  readonly headers: IncomingMessage['headers']
  readonly body: string
}

export class ExchangeTimeoutError extends Error {
  override readonly name = 'ExchangeTimeoutError'
}

const BODY_BYTES_MAX = 4 * 1024 * 1024
const REDIRECTS_MAX = 10

/**
 * Sends a request and follows redirects.
 *
 * @throws ExchangeTimeoutError; Error if the connection fails, the response is too large, or there are too many
 *   redirects
 */
export async function exchange(request: Exchange): Promise<ExchangeResponse> {
  let { url } = request
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const response = await exchangeOnce({ ...request, url })
    if (response.status < 300 || response.status > 399) return response
    const { location } = response.headers
    if (location === undefined) throw new Error('location header not set')
    url = new URL(location, url)
    if (url.protocol !== 'http:' && url.protocol !== 'https:') {
      throw new Error(`location header not valid URL: ${location}`)
    }
  }
  throw new Error('too many redirects')
}

function exchangeOnce({ url, method, form, timeoutMs, proxy, clock }: Exchange): Promise<ExchangeResponse> {
  return new Promise((resolve, reject) => {
    const open = new Set<{ destroy(): void }>()
    const timer = clock.setTimer(timeoutMs, () => {
      settle(new ExchangeTimeoutError(`${method} ${url.href}: i/o timeout`))
    })
    const settle = (result: ExchangeResponse | Error): void => {
      timer.cancel()
      for (const part of open) part.destroy()
      if (result instanceof Error) reject(result)
      else resolve(result)
    }
    const body = form?.toString()
    const send = (outgoing: ClientRequest): void => {
      open.add(outgoing)
      outgoing.on('error', settle)
      outgoing.once('response', (response) => void readResponse(response).then(settle, settle))
      if (body !== undefined) {
        outgoing.setHeader('Content-Type', 'application/x-www-form-urlencoded')
        outgoing.setHeader('Content-Length', Buffer.byteLength(body))
      }
      outgoing.end(body)
    }
    const { path, auth } = urlToHttpOptions(url)
    if (proxy === undefined) {
      send(requestTo(url, { method, path, auth }))
    } else if (url.protocol === 'https:') {
      const Host = `${url.hostname}:${hostOf(url).port}`
      const tunnel = requestTo(proxy, {
        method: 'CONNECT',
        path: Host,
        headers: { Host, ...proxyHeaders(proxy) },
      })
      open.add(tunnel)
      tunnel.on('error', settle)
      tunnel.once('connect', ({ statusCode }, socket: Socket) => {
        open.add(socket)
        if (statusCode !== 200) {
          settle(new Error(`the proxy ${proxy.host} responded to CONNECT with status ${statusCode}`))
          return
        }
        send(startRequest({ ...hostOf(url), socket }, dialerOf(), { method, path, auth }))
      })
      tunnel.end()
    } else {
      const headers = { Host: url.host, ...proxyHeaders(proxy) }
      send(startRequest(hostOf(proxy), undefined, { method, path: url.href, headers }))
    }
  })
}

function requestTo(url: URL, options: RequestOptions): ClientRequest {
  return startRequest(hostOf(url), url.protocol === 'https:' ? dialerOf() : undefined, options)
}

function hostOf(url: URL): { host: string; port: number } {
  const usual = url.protocol === 'https:' ? 443 : 80
  return { host: url.hostname.replace(/^\[|\]$/g, ''), port: url.port === '' ? usual : Number(url.port) }
}

function proxyHeaders(proxy: URL): Record<string, string> {
  if (proxy.username === '') return {}
  const user = `${decodeURIComponent(proxy.username)}:${decodeURIComponent(proxy.password)}`
  return { 'Proxy-Authorization': `Basic ${Buffer.from(user).toString('base64')}` }
}

async function readResponse(response: IncomingMessage): Promise<ExchangeResponse> {
  const body = await readBody(response, BODY_BYTES_MAX)
  return { status: response.statusCode ?? 0, headers: response.headers, body: body.toString() }
}
