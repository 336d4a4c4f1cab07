import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { roundTrip } from './transport.ts'
import { parseUrl } from './url.ts'

void test('a response is read up to the size limit, and abandoned beyond it', async (t) => {
  const server = createServer((request, response) => {
    if (request.url === '/fits') response.end('x'.repeat(100))
    else response.write('x'.repeat(101))
  }).listen(0, '127.0.0.1')
  t.after(() => server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const get = (path: string) =>
    roundTrip(
      { method: 'GET', url: parseUrl(`http://127.0.0.1:${port}${path}`) },
      { dialTimeoutMs: 60_000, headerTimeoutMs: undefined, signal: t.signal, bodyBytesMax: 100 },
    )
  assert.equal((await get('/fits')).body.length, 100)
  await assert.rejects(get('/endless'), { message: 'the response is larger than 100 bytes' })
})
