// v2 API clients that do not read, or send expensive requests. Memory stays bounded, and other clients are still
// served.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type Socket, connect } from 'node:net'
import { type TestContext, test } from 'node:test'
import { ServerProcess, count, eventually, tier } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'
import { V2Client, type V2NodeJson } from './v2-client.ts'

const VALUE_BYTES = 20_000
const names = Array.from(
  { length: count({ ci: 10_000, local: 2_000 }) },
  (_, i) => `name-${String(i).padStart(5, '0')}`,
)
const guesses = count({ ci: 20, local: 20 })

function start(t: TestContext): Promise<ServerProcess> {
  return ServerProcess.start(t, { flags: ['--enable-v2', '--snapshot-count=5000'] })
}

/** A connection that sends a request and never reads the response. */
async function openUnread(t: TestContext, server: ServerProcess, path: string): Promise<Socket> {
  const socket = connect(server.clientPort, '127.0.0.1')
  t.after(() => socket.destroy())
  socket.on('error', () => undefined) // the server may have had enough
  await once(socket, 'connect')
  socket.pause()
  socket.write(`GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`)
  return socket
}

async function watchersOf(client: V2Client): Promise<number> {
  const { body } = await client.ask({ method: 'GET', path: '/v2/stats/store' })
  return (JSON.parse(body) as { watchers: number }).watchers
}

void test('a stream that nobody reads is cut off, while others receive everything', async (t) => {
  const server = await start(t)
  const client = new V2Client(t, server.clientUrl)
  const before = memoryBytes(server.pid, 'anonymous')
  for (let i = 0; i < 20; i++) await openUnread(t, server, '/v2/keys/big?wait=true&stream=true')
  const reader = await new V2Client(t, server.clientUrl).wait('/v2/keys/big?wait=true&stream=true')
  await eventually('all to wait', SOON_MS, async () => ((await watchersOf(client)) === 21 ? true : undefined))
  const changes = 600
  for (let i = 0; i < changes; i++) {
    await client.event('PUT', '/v2/keys/big', `value=${String(i).padStart(VALUE_BYTES, 'x')}`)
    // The reading client must not fall behind on a busy machine.
    if (i % 50 === 0)
      await eventually('the reader', SOON_MS, () =>
        Promise.resolve(reader.lines.length > i - 40 || undefined),
      )
  }
  await eventually('the reader to have all', SOON_MS, () =>
    Promise.resolve(reader.lines.length === changes || undefined),
  )
  await eventually('the others to be cut off', SOON_MS, async () =>
    (await watchersOf(client)) === 1 ? true : undefined,
  )
  const after = memoryBytes(server.pid, 'anonymous')
  // 20 streams of 600 events of 40 kB, each with the value before it, would be 480 MB.
  if (before !== undefined && after !== undefined) {
    const grownMiB = (after - before) / MEBIBYTE
    t.diagnostic(`grown by ${grownMiB.toFixed(0)} MiB`)
    assert.ok(grownMiB < 250, `grown by ${grownMiB.toFixed(0)} MiB`)
  }
  reader.close()
})

void test('a large answer that nobody reads does not hold up others', async (t) => {
  const server = await start(t)
  const client = new V2Client(t, server.clientUrl)
  for (let i = 0; i < 100; i++)
    await client.event('PUT', `/v2/keys/dir/${i}`, `value=${'x'.repeat(VALUE_BYTES)}`)
  for (let i = 0; i < 30; i++) await openUnread(t, server, '/v2/keys/dir')
  const { status, body } = await client.ask({ method: 'GET', path: '/v2/keys/dir?sorted=true' })
  assert.equal(status, 200)
  assert.equal((JSON.parse(body) as { node: { nodes: unknown[] } }).node.nodes.length, 100)
  assert.ok(await client.event('PUT', '/v2/keys/other', 'value=1'))
})

void test('deep paths and large directories can be created, read and removed', tier('long'), async (t) => {
  const server = await start(t)
  const clients = Array.from({ length: 16 }, () => new V2Client(t, server.clientUrl))
  const fill = async (client: V2Client, from: number): Promise<void> => {
    for (let i = from; i < names.length; i += clients.length)
      await client.event('PUT', `/v2/keys/large/${names[i]}`, `value=${i}`)
  }
  await Promise.all(clients.map(fill))
  const [client] = clients as [V2Client]
  const { node: large } = (await client.event('GET', '/v2/keys/large?sorted=true'))!
  assert.deepEqual(
    large.nodes?.map(({ key }) => key),
    names.map((name) => `/large/${name}`),
  )
  const depth = 2000
  const path = '/d'.repeat(depth)
  const { node: deep } = (await client.event('PUT', `/v2/keys${path}`, 'value=deep'))!
  assert.equal(deep.key, path)
  let node: V2NodeJson | undefined = (await client.event('GET', '/v2/keys/d?recursive=true'))!.node
  for (let i = 1; i < depth; i++) node = node?.nodes?.[0]
  assert.deepEqual(node, deep)
  // After the restart, some nodes come from a snapshot and some from the log.
  await server.restart()
  for (const directory of ['d', 'large'])
    assert.ok(await client.event('DELETE', `/v2/keys/${directory}?recursive=true`))
  assert.equal((await client.event('GET', '/v2/keys/?recursive=true'))!.node.nodes, undefined)
})

void test('a thousand requests that wait and disconnect leave nothing behind', async (t) => {
  const server = await start(t)
  const client = new V2Client(t, server.clientUrl)
  const sockets = await Promise.all(
    Array.from({ length: 1000 }, (_, i) => openUnread(t, server, `/v2/keys/${i % 10}?wait=true`)),
  )
  await eventually('all to wait', SOON_MS, async () =>
    (await watchersOf(client)) === 1000 ? true : undefined,
  )
  for (const socket of sockets) socket.resetAndDestroy()
  await eventually('all to be forgotten', SOON_MS, async () =>
    (await watchersOf(client)) === 0 ? true : undefined,
  )
})

void test('more events than fit into one turn all arrive', async (t) => {
  const server = await start(t)
  const client = new V2Client(t, server.clientUrl)
  const waits = await Promise.all(
    Array.from({ length: 1200 }, (_, i) =>
      client.wait(`/v2/keys/shared?wait=true${i % 2 ? '&stream=true' : ''}`),
    ),
  )
  const change = await client.event('PUT', '/v2/keys/shared', 'value=1')
  await eventually('all to be told', SOON_MS, () =>
    Promise.resolve(waits.every(({ lines }) => lines.length > 0) || undefined),
  )
  for (const wait of waits) {
    assert.deepEqual(
      wait.lines.map((line) => JSON.parse(line) as unknown),
      [change],
    )
    wait.close()
  }
})

void test('a flood of wrong passwords does not hold up others, and reveals nothing', async (t) => {
  const server = await start(t)
  const client = new V2Client(t, server.clientUrl)
  const basic = (text: string): string => `Basic ${Buffer.from(text).toString('base64')}`
  const root = JSON.stringify({ user: 'root', password: 'open-sesame' })
  const made = await client.ask({
    method: 'PUT',
    path: '/v2/auth/users/root',
    body: [root, 'application/json'],
  })
  assert.doesNotMatch(made.body, /open-sesame|\$2a\$/)
  await client.ask({ method: 'PUT', path: '/v2/auth/enable' })
  let answered = 0
  const flood = Array.from({ length: guesses }, async (_, i) => {
    const one = new V2Client(t, server.clientUrl)
    const { status } = await one.ask({
      method: 'GET',
      path: '/v2/keys/a',
      authorization: basic(`root:secret-guess-${i}`),
    })
    answered++
    return status
  })
  const { status } = await client.ask({ method: 'GET', path: '/v2/keys/' })
  assert.equal(status, 200)
  assert.ok(answered < flood.length, 'a guest was answered before the flood was over')
  assert.deepEqual(new Set(await Promise.all(flood)), new Set([401]))
  await server.stop()
  assert.equal(server.log.find(/open-sesame|secret-guess|\$2a\$/), undefined)
})
