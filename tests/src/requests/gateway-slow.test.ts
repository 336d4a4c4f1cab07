// @tier long
// Clients of the JSON gateway that do not read.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { test } from 'node:test'
import { GrpcKvClient, type Scope, ServerProcess, count, freeAfter, ourServer } from '@etcd-ts/testkit'
import { WebSocket } from 'ws'
import { faultFlags } from '../common/cluster-faults.ts'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'

const STALLED_OF_EACH_KIND = 10
const WRITES = count({ ci: 2000, local: 1000 })
const IN_FLIGHT = 20
const VALUE_BYTES = 10_000
/**
 * The allowed growth of the member's memory; the writes alone take half of it. The clients' unread responses total
 * 270 kB per write.
 */
const MORE_BYTES_MAX = 200 * MEBIBYTE

const everything = JSON.stringify({ create_request: { key: 'AA==', range_end: 'AA==' } })

/** A JSON gateway watcher that reads only when the test tells it to. */
interface Stalled {
  /** Reads, line by line, until `onLine` has had enough. */
  read(onLine: (line: string) => boolean): Promise<void>
}

async function stalledRequest(scope: Scope, url: string): Promise<Stalled> {
  const call = request(`${url}/v3/watch`, { method: 'POST', agent: false })
  call.on('error', () => undefined) // it is left
  freeAfter(scope, () => void call.destroy())
  call.end(everything)
  const [response] = (await once(call, 'response')) as [IncomingMessage]
  response.pause()
  return {
    async read(onLine) {
      response.setEncoding('utf8')
      let rest = ''
      for await (const chunk of response) {
        const lines = (rest + String(chunk)).split('\n')
        rest = lines.pop() ?? ''
        if (!lines.every(onLine)) return
      }
    },
  }
}

async function stalledWebSocket(scope: Scope, url: string): Promise<Stalled> {
  const webSocket = new WebSocket(`${url.replace('http', 'ws')}/v3/watch`)
  freeAfter(scope, () => webSocket.terminate())
  await once(webSocket, 'open')
  webSocket.send(everything)
  const [created] = (await once(webSocket, 'message')) as [Buffer]
  webSocket.pause()
  return {
    read: (onLine) => {
      onLine(created.toString())
      return new Promise((resolve) => {
        webSocket.on('message', (data: Buffer) => {
          if (!onLine(data.toString())) resolve()
        })
        webSocket.resume()
      })
    },
  }
}

void test('clients of the JSON gateway that pause cost little memory, and still receive everything', async (t) => {
  const server = await ServerProcess.start(t, { flags: faultFlags(ourServer()) })
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())
  const url = `http://127.0.0.1:${server.clientPort}`
  const stalled = await Promise.all(
    Array.from({ length: 2 * STALLED_OF_EACH_KIND }, (_, i) =>
      i % 2 === 0 ? stalledRequest(t, url) : stalledWebSocket(t, url),
    ),
  )

  const before = memoryBytes(server.pid, 'anonymous') ?? 0
  let most = before
  let written = 0
  const value = 'x'.repeat(VALUE_BYTES)
  const write = async (): Promise<void> => {
    while (written < WRITES) {
      const { answer } = await kv.call({ kind: 'put', key: `k${written++ % 100}`, value })
      assert.equal(answer.kind, 'put')
      if (written % 100 === 0) most = Math.max(most, memoryBytes(server.pid, 'anonymous') ?? 0)
    }
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, write))

  const last = WRITES + 1
  for (const client of stalled.slice(0, 4)) {
    let revision = 1
    await client.read((line) => {
      const { result } = JSON.parse(line) as { result: { events?: { kv: { mod_revision: string } }[] } }
      for (const { kv: told } of result.events ?? []) assert.equal(Number(told.mod_revision), ++revision)
      return revision < last
    })
    assert.equal(revision, last)
  }
  most = Math.max(most, memoryBytes(server.pid, 'anonymous') ?? 0)
  const grown = (most - before) / MEBIBYTE
  t.diagnostic(`${grown.toFixed(0)} MiB more`)
  assert.ok(grown * MEBIBYTE < MORE_BYTES_MAX, `${grown.toFixed(0)} MiB more`)
})
