import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { TestContext } from 'node:test'

export interface StubRequest {
  readonly method: string
  /** Path and query, as they were sent. */
  readonly target: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

export interface StubAnswer {
  readonly status?: number
  readonly headers?: Readonly<Record<string, string>>
  /** A string is sent as is, anything else as JSON. */
  readonly body?: unknown
}

export interface StubMember {
  readonly url: string
  /** The received requests, in order. */
  readonly requests: readonly StubRequest[]
}

/** Starts a member with prepared responses. It can also stay silent or close the connection, before or after the headers. */
export async function startStubMember(
  t: TestContext,
  answerTo: (request: StubRequest) => StubAnswer | 'silence' | 'hang up' | 'head alone',
): Promise<StubMember> {
  const requests: StubRequest[] = []
  const server = createServer((incoming, response) => {
    const chunks: Uint8Array[] = []
    incoming.on('data', (chunk: Uint8Array) => chunks.push(chunk))
    incoming.on('end', () => {
      const { method = '', url: target = '', headers } = incoming
      const request = { method, target, headers, body: Buffer.concat(chunks).toString() }
      requests.push(request)
      const answer = answerTo(request)
      if (answer === 'silence') return
      if (answer === 'hang up') return void response.destroy()
      if (answer === 'head alone') return void response.write(' ', () => response.destroy())
      const { status = 200, headers: answerHeaders = {}, body = '' } = answer
      response.writeHead(status, answerHeaders).end(typeof body === 'string' ? body : JSON.stringify(body))
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  t.after(() => {
    server.closeAllConnections()
    server.close()
  })
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}
