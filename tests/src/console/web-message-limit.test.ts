/** The client for browsers on a WebSocket whose message limit is below the size of a replay. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ServerProcess } from '@etcd-ts/testkit'
import { WebSocket } from 'ws'
import { clientWith } from './browser-world.ts'

const REVISIONS = 10
const key = Uint8Array.from(Buffer.from('key'))
const TOO_LARGE = { code: 8, message: /message larger than max/ }

class Limited extends WebSocket {
  constructor(url: string, protocols: string[]) {
    super(url, protocols, { maxPayload: 1_500_000 })
  }
}

class Tiny extends WebSocket {
  constructor(url: string, protocols: string[]) {
    super(url, protocols, { maxPayload: 100_000 })
  }
}

/** Like Node's WebSocket, whose error event has no message. */
class Silent extends Limited {
  override emit(name: string, ...values: unknown[]): boolean {
    return name === 'error' ? super.emit(name, new Error('')) : super.emit(name, ...values)
  }
}

/** Like Chromium's, at a message that no string can hold. */
class Emptying extends WebSocket {
  override emit(name: string, ...values: unknown[]): boolean {
    const isLong = name === 'message' && (values[0] as Buffer).length > 1_500_000
    return isLong ? super.emit(name, Buffer.alloc(0), false) : super.emit(name, ...values)
  }
}

test('a replay above the message limit of a WebSocket', { timeout: 120_000 }, async (t) => {
  const server = await ServerProcess.start(t, { flags: ['--max-request-bytes=250000'] })
  const connect = (socketClass: Parameters<typeof clientWith>[0]) => {
    const web = clientWith(socketClass, socketClass === Silent ? { process: {} } : {})
    const client = web.Client.create({ endpoints: [server.clientUrl] })
    t.after(() => client.close())
    return { web, client }
  }
  const { web, client } = connect(Limited)
  for (let i = 0; i < REVISIONS; i++) await client.kv.put({ key, value: new Uint8Array(200_000) })
  const replay = { key, startRevision: 1n }

  await t.test('reaches historyOf in fragments', async () => {
    let count = 0
    for await (const { kv } of web.historyOf(client, { key })) assert.equal(kv?.version, ++count)
    assert.equal(count, REVISIONS)
  })

  for (const [socketClass, expected] of [
    [WebSocket, 0],
    [Limited, 1],
    [Emptying, 1],
    [Silent, 2],
  ] as const)
    await t.test(`reaches a watcher on ${socketClass.name} after ${expected} losses`, async () => {
      let losses = 0
      const { value } = await connect(socketClass)
        .client.watch(replay, { onInterrupted: () => losses++ })
        .next()
      assert.deepEqual([value?.events.length, losses], [REVISIONS, expected])
    })

  await t.test('fails a watcher that does not resume', async () => {
    await assert.rejects(client.watch(replay, { resume: false }).next(), TOO_LARGE)
  })

  await t.test('may recur on a stream that another watcher keeps open', async () => {
    const { client } = connect(Limited)
    await client.watch({ key: Uint8Array.of(1) }).created
    for (let round = 0; round < 3; round++) {
      let losses = 0
      const { value } = await client.watch(replay, { onInterrupted: () => losses++ }).next()
      assert.deepEqual([value?.events.length, losses], [REVISIONS, 1])
    }
  })

  await t.test('fails a watcher if a fragment is too large as well', async () => {
    await assert.rejects(connect(Tiny).client.watch(replay).next(), TOO_LARGE)
  })

  await t.test('a request that the member closes with 1009 fails too', async () => {
    await assert.rejects(client.watch({ key: new Uint8Array(4_000_000) }).next(), TOO_LARGE)
  })
})
