import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type ClientRequest, type IncomingMessage, createServer, request as httpRequest } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { SimClock, systemClock } from '@etcd-ts/platform'
import { requestChunks } from './bodies.ts'
import { IDLE_TIMEOUT_MS } from './stream-writer.ts'

const MIB = 1024 * 1024

/** Starts a chunked POST. @returns both of its ends */
async function startPost(t: TestContext): Promise<[sent: ClientRequest, received: IncomingMessage]> {
  const server = createServer().listen(0, '127.0.0.1')
  t.after(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const sent = httpRequest({ host: '127.0.0.1', port, method: 'POST' })
  sent.on('error', () => undefined) // it never gets a response
  sent.flushHeaders()
  const [received] = (await once(server, 'request')) as [IncomingMessage]
  return [sent, received]
}

void test('a slow consumer gets the whole body in chunks of about 1 MiB', async (t) => {
  const [sent, received] = await startPost(t)
  const body = randomBytes(8 * MIB)
  sent.end(body)
  const chunks: Buffer[] = []
  for await (const chunk of requestChunks(received, systemClock)) {
    if (chunks.length < 3 && !received.isPaused()) await once(received, 'pause')
    chunks.push(Buffer.from(chunk))
  }
  assert.ok(Buffer.concat(chunks).equals(body))
  assert.ok(chunks[1]!.length >= MIB)
  assert.ok(chunks.every(({ length }) => length < 1.25 * MIB))
})

void test('a body whose connection closes does not end cleanly', async (t) => {
  const [sent, received] = await startPost(t)
  const chunks = requestChunks(received, systemClock)
  sent.write('a')
  await chunks.next()
  sent.destroy()
  await assert.rejects(chunks.next(), /aborted/)
})

void test('a body times out while its sender is idle, but not while its consumer is busy', async (t) => {
  const [sent, received] = await startPost(t)
  const clock = new SimClock()
  const chunks = requestChunks(received, clock)
  for (const part of ['a', 'b']) {
    sent.write(part)
    assert.deepEqual((await chunks.next()).value, Buffer.from(part))
    await clock.advance(2 * IDLE_TIMEOUT_MS)
  }
  const timedOut = assert.rejects(chunks.next(), /i\/o timeout/)
  await new Promise(setImmediate)
  await clock.advance(2 * IDLE_TIMEOUT_MS)
  await timedOut
})
