import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { type TestContext, test } from 'node:test'
import { Barrier, messageOf } from '@etcd-ts/platform'
import { V2World, textOf } from './testing/v2-world.ts'

async function open(t: TestContext): Promise<{ world: V2World; reported: string[] }> {
  const reported: string[] = []
  const barrier = new Barrier((error) => reported.push(messageOf(error)))
  return { world: await V2World.open(t, { barrier }), reported }
}

void test('an exception in a write or a quorum read is reported, and its text is not sent', async (t) => {
  const { world, reported } = await open(t)
  world.refusal = new TypeError('bug')
  for (const method of ['PUT', 'GET']) {
    const response = await world.start(method, '/v2/keys/a?quorum=true')
    assert.deepEqual(
      [response.statusCode, await textOf(response)],
      [500, '{"message":"Internal Server Error"}'],
    )
  }
  assert.deepEqual(reported, ['bug', 'bug'])
})

void test('an exception while an event is written ends only that watch', async (t) => {
  const { world, reported } = await open(t)
  const watch = t.mock.method(world.store, 'watch')
  const broken = await world.start('GET', '/v2/keys/a?wait=true')
  const healthy = await world.start('GET', '/v2/keys/a?wait=true')
  t.mock.method(watch.mock.calls[0]!.result!, 'take', () => assert.fail('bug'))
  world.store.set('/1/a', { value: '1' })
  await Promise.all([assert.rejects(textOf(broken), { code: 'ECONNRESET' }), textOf(healthy)])
  assert.deepEqual(reported, ['bug'])
})

void test('a client that leaves during its password check leaves no watcher', async (t) => {
  let onChecked!: () => void
  const checked = new Promise<void>((resolve) => (onChecked = resolve))
  const world = await V2World.open(t, {
    guard: {
      allowsMembers: () => true,
      allowsKeys: async ({ socket }) => {
        client.destroy()
        await once(socket, 'close')
        setImmediate(onChecked)
        return true
      },
    },
  })
  const client = connect(world.port, '127.0.0.1')
  client.write('GET /v2/keys/a?wait=true HTTP/1.1\r\nHost: a\r\n\r\n')
  await checked
  assert.match(await textOf(await world.start('GET', '/v2/stats/store')), /"watchers":0/)
})
