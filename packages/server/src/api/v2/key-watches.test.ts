import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { V2World, textOf } from './testing/v2-world.ts'

interface Event {
  readonly action: string
  readonly node: { readonly key: string; readonly value?: string; readonly modifiedIndex: number }
}

/** Returns a function that reads the next event of a stream. */
function eventsOf(stream: IncomingMessage): () => Promise<Event> {
  const lines = createInterface({ input: stream })[Symbol.asyncIterator]()
  return async () => JSON.parse((await lines.next()).value as string) as Event
}

void test('a wait has its headers at once, and ends with its event', async (t) => {
  const world = await V2World.open(t)
  world.store.set('/1/b', { value: '0' })
  const response = await world.start('GET', '/v2/keys/a?wait=true')
  assert.deepEqual(
    [response.statusCode, response.headers['x-etcd-index'], response.headers['x-raft-index']],
    [200, '1', '77'],
  )
  assert.equal(response.headers['transfer-encoding'], 'chunked')
  await world.ask('PUT', '/v2/keys/b', { form: 'value=1' })
  await world.ask('PUT', '/v2/keys/a', { form: 'value=2' })
  await world.ask('PUT', '/v2/keys/a', { form: 'value=3' })
  assert.equal(
    await textOf(response),
    '{"action":"set","node":{"key":"/a","value":"2","modifiedIndex":3,"createdIndex":3}}\n',
  )
  assert.equal(world.store.stats.watchers, 0)
})

void test('a wait for what is in the past is answered at once', async (t) => {
  const world = await V2World.open(t)
  for (const value of ['1', '2', '3']) world.store.set('/1/a', { value })
  const past = await world.ask('GET', '/v2/keys/a?wait=true&waitIndex=2')
  assert.match(past.body, /"value":"2"/)
  // As in etcd, a stream that starts in the history gets that one event, and then stays open without more.
  const stream = await world.start('GET', '/v2/keys/?wait=true&waitIndex=1&recursive=true&stream=true')
  assert.equal((await eventsOf(stream)()).node.value, '1')
  await world.ask('PUT', '/v2/keys/a', { form: 'value=4' })
  assert.equal(stream.readableEnded, false)
  stream.destroy()
})

void test('a stream that waits for memory does not lose its events', async (t) => {
  const world = await V2World.open(t)
  const next = eventsOf(await world.start('GET', '/v2/keys/a?wait=true&stream=true'))
  for (let i = 0; i < 3; i++) world.responseBudget.unsent.count({ heldBytes: 0 }, 2 ** 31)
  const values = Array.from({ length: 120 }, (_, i) => (i === 0 ? 'v'.repeat(5000) : String(i)))
  for (const value of values) await world.ask('PUT', '/v2/keys/a', { form: `value=${value}` })
  assert.equal(world.store.stats.watchers, 1)
  for (const value of values) assert.equal((await next()).node.value, value)
})

void test('a wait for what no index reaches waits', async (t) => {
  const world = await V2World.open(t)
  const response = await world.start('GET', '/v2/keys/a?wait=true&waitIndex=18446744073709551615')
  world.store.set('/1/a', { value: '1' })
  await world.ask('GET', '/v2/keys/a')
  assert.equal(response.readableEnded, false)
  assert.equal(world.store.stats.watchers, 1)
  response.destroy()
})

void test('a stream goes on, and its watcher goes with its client', async (t) => {
  const world = await V2World.open(t)
  const stream = await world.start('GET', '/v2/keys/?wait=true&recursive=true&stream=true')
  const next = eventsOf(stream)
  for (let i = 1; i <= 3; i++) {
    await world.ask('PUT', `/v2/keys/a${i}`, { form: `value=${i}` })
    const { action, node } = await next()
    assert.deepEqual([action, node.key, node.modifiedIndex], ['set', `/a${i}`, i])
  }
  assert.equal(world.store.stats.watchers, 1)
  stream.destroy()
  while (world.store.stats.watchers > 0) await new Promise(setImmediate)
})

void test('the delete of what is watched comes twice, as in etcd', async (t) => {
  const world = await V2World.open(t)
  world.store.set('/1/a', { value: '1' })
  const stream = await world.start('GET', '/v2/keys/a?wait=true&stream=true')
  await world.ask('DELETE', '/v2/keys/a')
  const next = eventsOf(stream)
  assert.deepEqual([(await next()).action, (await next()).action], ['delete', 'delete'])
  stream.destroy()
})

/** A stream whose client reads nothing. */
async function unreadStream(t: TestContext, world: V2World): Promise<ReturnType<typeof connect>> {
  const socket = connect(world.port, '127.0.0.1')
  t.after(() => socket.destroy())
  socket.write('GET /v2/keys/?wait=true&recursive=true&stream=true HTTP/1.1\r\nHost: x\r\n\r\n')
  while (world.store.stats.watchers === 0) await new Promise(setImmediate)
  socket.pause()
  return socket
}

void test('who does not read is dropped after a hundred unread events, and delays nobody', async (t) => {
  const world = await V2World.open(t)
  const slow = await unreadStream(t, world)
  const quick = await world.start('GET', '/v2/keys/?wait=true&recursive=true&stream=true')
  const next = eventsOf(quick)
  const value = 'x'.repeat(100_000)
  let written = 0
  while (world.store.stats.watchers === 2) {
    world.store.set('/1/a', { value })
    written++
    assert.equal((await next()).node.modifiedIndex, written)
    assert.ok(written < 1000, 'the slow watcher is dropped')
  }
  assert.ok(written > 100)
  // The client still receives the buffered events, and then the end of the response.
  const chunks: Buffer[] = []
  slow.on('data', (chunk: Buffer) => chunks.push(chunk))
  slow.resume()
  // The terminator may be split across two chunks.
  while (!Buffer.concat(chunks.slice(-2)).toString('latin1').endsWith('0\r\n\r\n')) await once(slow, 'data')
  const events =
    Buffer.concat(chunks)
      .toString('latin1')
      .match(/"action":"set"/g)?.length ?? 0
  assert.ok(events >= 100 && events < written, `${events} of ${written}`)
  quick.destroy()
})

void test('a watch that the store ends, since a snapshot replaced it, ends without an event', async (t) => {
  const world = await V2World.open(t)
  const response = await world.start('GET', '/v2/keys/a?wait=true')
  world.store.restore(world.store.format())
  assert.equal(await textOf(response), '')
})

void test('a stream is written between Raft batches, so consecutive batches do not overflow its buffer', async (t) => {
  const world = await V2World.open(t)
  const stream = await world.start('GET', '/v2/keys/a?wait=true&stream=true')
  const applyBatches = (left: number): void => {
    for (let i = 0; i < 60; i++) world.store.set('/1/a', { value: '' })
    world.scheduler.expectMore()
    if (left > 1) world.scheduler.beforeSlice('raft', () => applyBatches(left - 1))
  }
  applyBatches(3)
  const next = eventsOf(stream)
  for (let index = 1; index <= 180; index++) assert.equal((await next()).node.modifiedIndex, index)
  stream.destroy()
})
