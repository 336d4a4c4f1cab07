import { once } from 'node:events'
import { type IncomingHttpHeaders, type IncomingMessage, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type Scope, freeAfter } from '@etcd-ts/testkit'

/**
 * Starts a reverse proxy that serves a member under `path`.
 *
 * @param options `rewritesHost` sends the member's address as `Host` and adds no header, as nginx does by default
 * @returns its URL, and the request targets that it received
 */
export async function proxyBelow(
  scope: Scope,
  path: string,
  member: string,
  { rewritesHost = false } = {},
): Promise<{ readonly url: string; readonly targets: readonly string[] }> {
  const targets: string[] = []
  const headersOf = ({ headers }: IncomingMessage): IncomingHttpHeaders =>
    rewritesHost ? { ...headers, host: new URL(member).host } : headers
  const proxy = createServer((incoming, outgoing) => {
    const { method = 'GET', url = '' } = incoming
    targets.push(url)
    if (!url.startsWith(path)) {
      outgoing.writeHead(404).end()
      return
    }
    const call = request(
      `${member}${url.slice(path.length)}`,
      { method, headers: headersOf(incoming) },
      (response) => {
        outgoing.writeHead(response.statusCode!, response.headers)
        response.pipe(outgoing)
      },
    )
    call.on('error', () => outgoing.destroy())
    incoming.pipe(call)
  })
  proxy.on('upgrade', (incoming, socket, head) => {
    targets.push(incoming.url!)
    const call = request(`${member}${incoming.url!.slice(path.length)}`, { headers: headersOf(incoming) })
    call.on('upgrade', ({ rawHeaders }, upstream, first) => {
      const lines = rawHeaders.flatMap((name, i) => (i % 2 === 0 ? [`${name}: ${rawHeaders[i + 1]}`] : []))
      socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('\r\n')}\r\n\r\n`)
      socket.write(first)
      upstream.write(head)
      upstream.pipe(socket).pipe(upstream)
      for (const each of [upstream, socket]) each.on('error', () => each.destroy())
    })
    call.on('response', () => socket.destroy())
    call.on('error', () => socket.destroy())
    call.end()
  })
  proxy.listen(0, '127.0.0.1')
  await once(proxy, 'listening')
  freeAfter(scope, () => {
    proxy.closeAllConnections()
    proxy.close()
  })
  return { url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}${path}`, targets }
}
