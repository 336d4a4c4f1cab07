import type { IncomingMessage } from 'node:http'
import { TLSSocket } from 'node:tls'
import { isSecure, parseEndpoint, type TlsOptions } from '@etcd-ts/client'
import type { FetchPage, HttpPage } from '@etcd-ts/client/diagnostics'
import { startRequest } from '@etcd-ts/platform/http-request'
import { dialerOf } from '@etcd-ts/platform/tls'
import { openTunnel } from './tunnel.ts'

/** The metrics of a member take a few hundred kilobytes. */
const PAGE_CHARS_MAX = 16 * 1024 * 1024

/** Sends a GET, or a POST if there is a `body`, to a client URL, without a token or password. @throws Error */
export async function fetchPage(
  endpoint: string,
  tls: TlsOptions | undefined,
  { path, body, signal }: { readonly path: string; readonly body?: string; readonly signal?: AbortSignal },
): Promise<HttpPage> {
  const parsed = parseEndpoint(endpoint)
  const { host, port, path: socketPath } = parsed
  const tunnel = socketPath === undefined ? openTunnel({ host, port }) : undefined
  const address = socketPath === undefined ? { host, port } : { path: socketPath }
  const target = tunnel ? { ...address, host, socket: tunnel } : address
  const options = {
    method: body === undefined ? 'GET' : 'POST',
    path,
    headers: { connection: 'close' },
    signal,
  }
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = startRequest(target, isSecure(parsed, tls) ? dialerOf(tls) : undefined, options)
    request.on('response', resolve).on('error', reject).end(body)
  })
  const { socket, headers, statusCode: status = 0 } = response
  const validTo = socket instanceof TLSSocket ? socket.getPeerCertificate().valid_to : undefined
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += String(chunk)
    if (text.length > PAGE_CHARS_MAX) throw new Error(`the response to ${path} is too large`)
  }
  return { status, text, dateMs: timeOf(headers.date), certificateExpiryMs: timeOf(validTo) }
}

function timeOf(text = ''): number | undefined {
  return Date.parse(text) || undefined
}

/** The `fetchPage` option of `diagnose`. */
export function pageFetcher(tls: TlsOptions | undefined): FetchPage {
  return async (endpoint, request) =>
    fetchPage(endpoint, tls, { ...request, signal: AbortSignal.timeout(Math.ceil(request.timeoutMs)) })
}
