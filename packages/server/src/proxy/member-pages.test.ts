import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { type ProxyEndpoint, endpointAt } from './endpoints.ts'
import { pageOfMember } from './member-pages.ts'

async function serve(t: TestContext, page: string | Buffer): Promise<ProxyEndpoint> {
  const server = createServer((_, response) => response.end(page)).listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return endpointAt(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
}

void test('an oversized page is rejected, and the next endpoint is tried', async (t) => {
  const large = await serve(t, Buffer.alloc(17 * 1024 * 1024))
  await assert.rejects(pageOfMember('/metrics', { endpoints: [large], tls: {} }), /too large/)
  const endpoints = [large, await serve(t, 'up 1\n')]
  assert.equal((await pageOfMember('/metrics', { endpoints, tls: {} })).body, 'up 1\n')
})
