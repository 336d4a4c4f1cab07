// Ranges of any size: as one response, as a stream, and to clients that do not read.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { type ClientHttp2Session, connect } from 'node:http2'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { after, before, describe, test } from 'node:test'
import { promisify } from 'node:util'
import { Client } from '@etcd-ts/client'
import { etcdserverpb } from '@etcd-ts/api'
import { ManualScope, ServerProcess, freeAfter, ourCtlCommand } from '@etcd-ts/testkit'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'

const run = promisify(execFile)
const { SortOrder, SortTarget } = etcdserverpb
const KEYS = 12_000
const VALUE = 'v'.repeat(1000)
const ALL = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') }
/** A single response takes nearly all of it. */
const BUDGET_BYTES = 16 * MEBIBYTE

const nameOf = (i: number): string => `k${String(i).padStart(5, '0')}`
const textOf = (key: Uint8Array): string => Buffer.from(key).toString()

void describe('a range of 12 MB', () => {
  const scope = new ManualScope()
  let server: ServerProcess
  let client: Client

  after(() => scope.end())
  before(async () => {
    server = await ServerProcess.start(scope, { flags: [`--max-unread-response-bytes=${BUDGET_BYTES}`] })
    client = await Client.connect({ endpoints: [server.endpoint] })
    freeAfter(scope, () => client.close())
    for (let from = 0; from < KEYS; from += 100) {
      const puts = Array.from({ length: 100 }, (_, i) => {
        const value = { key: Buffer.from(nameOf(from + i)), value: Buffer.from(VALUE) }
        return { request: { case: 'requestPut', value } } as const
      })
      await client.kv.txn({ success: puts })
    }
  })

  void test('comes in one answer, in any order', async () => {
    const { kvs, count, more } = await client.kv.range(ALL)
    assert.deepEqual([kvs.length, count, more], [KEYS, KEYS, false])
    assert.ok(kvs.every(({ key }, i) => Buffer.from(key).toString() === nameOf(i)))
    const last = { sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.MOD, limit: 3n }
    const newest = await client.kv.range({ ...ALL, ...last })
    assert.deepEqual([newest.kvs.length, newest.count, newest.more], [3, KEYS, true])
    assert.ok(newest.kvs.every(({ modRevision }) => modRevision === newest.header!.revision))
  })

  void test('comes to all who ask for the same at once', async () => {
    const limit = 4000
    const ask = (): Promise<etcdserverpb.RangeResponse> => client.kv.range({ ...ALL, limit: BigInt(limit) })
    for (const { kvs, count, more } of await Promise.all(Array.from({ length: 10 }, ask))) {
      assert.deepEqual([kvs.length, count, more], [limit, KEYS, true])
      assert.ok(kvs.every(({ key, value }, i) => textOf(key) === nameOf(i) && value.length === VALUE.length))
    }
  })

  void test('comes in a transaction, beside other answers', async () => {
    const { succeeded, responses } = await client.kv.txn({
      success: [
        { request: { case: 'requestPut', value: { key: Buffer.from('other') } } },
        { request: { case: 'requestRange', value: ALL } },
        { request: { case: 'requestRange', value: { key: Buffer.from(nameOf(1)) } } },
      ],
    })
    const [, range, last] = responses.map(({ response }) => response?.value as etcdserverpb.RangeResponse)
    assert.deepEqual([succeeded, range?.count, range?.more, last?.count], [true, KEYS, false, 1])
    assert.ok(range?.kvs.every(({ key }, i) => Buffer.from(key).toString() === nameOf(i)))
  })

  void test('comes as a stream: parts of one revision, and the last one says how many keys there are', async () => {
    const parts: etcdserverpb.RangeResponse[] = []
    for await (const part of client.kv.rangeStream(ALL)) {
      parts.push(part)
      if (parts.length === 2) {
        await client.kv.put({ key: Buffer.from('k1'), value: Buffer.from('late') })
        await client.kv.deleteRange({ key: Buffer.from('k1') })
      }
    }
    const last = parts.at(-1)!
    assert.deepEqual([last.count, last.more], [KEYS, false])
    assert.ok(last.header !== undefined)
    assert.ok(parts.slice(0, -1).every(({ header, count }) => header === undefined && count === 0))
    assert.equal(parts[0]?.kvs.length, 10)
    assert.deepEqual(
      parts.flatMap(({ kvs }) => kvs.map(({ key }) => Buffer.from(key).toString())),
      Array.from({ length: KEYS }, (_, i) => nameOf(i)),
    )
  })

  void test('a stream keeps to its limit, and can count alone', async () => {
    const limited = await all(client.kv.rangeStream({ ...ALL, limit: 1234n }))
    assert.equal(
      limited.reduce((sum, { kvs }) => sum + kvs.length, 0),
      1234,
    )
    assert.deepEqual([limited.at(-1)?.more, limited.at(-1)?.count], [true, KEYS])
    const [counted, ...others] = await all(client.kv.rangeStream({ ...ALL, countOnly: true }))
    assert.deepEqual([counted?.count, counted?.kvs.length, others.length], [KEYS, 0, 0])
  })

  void test('a sort target without an order sorts each part of a stream, and loses no key', async () => {
    const names = Array.from({ length: 25 }, (_, i) => `s${nameOf(i)}`)
    for (const name of names.toReversed()) await client.kv.put({ key: Buffer.from(name) })
    const range = { key: Buffer.from('s'), rangeEnd: Buffer.from('t'), sortTarget: SortTarget.CREATE }
    const parts = await all(client.kv.rangeStream(range))
    assert.deepEqual(
      parts.map(({ kvs }) => kvs.map(({ key }) => textOf(key))),
      [names.slice(0, 10).reverse(), names.slice(10).reverse()],
    )
    await client.kv.deleteRange(range)
  })

  void test('a stream has the order of the keys, and no filters', async () => {
    const refused = (what: string): object => ({ code: 12, detail: `RangeStream does not support ${what}` })
    const sorted = { ...ALL, sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.MOD }
    await assert.rejects(all(client.kv.rangeStream(sorted)), refused('custom sort orders'))
    const filtered = { ...ALL, minModRevision: 3n }
    await assert.rejects(all(client.kv.rangeStream(filtered)), refused('revision filters'))
    await assert.rejects(all(client.kv.rangeStream({ key: Buffer.of() })), { reason: 'emptyKey' })
  })

  void test('a compaction ends a stream whose reader is slow', async () => {
    const stream = client.kv.rangeStream(ALL)
    await stream.next()
    const { header } = await client.kv.put({ key: Buffer.from('other') })
    await client.kv.compact({ revision: BigInt(header!.revision) })
    await assert.rejects(all(stream), { reason: 'compacted' })
  })

  void test('comes as JSON, in one answer or as a stream', async () => {
    const ask = async (path: string): Promise<string> => {
      const body = JSON.stringify({ key: 'aw==', range_end: 'bA==' })
      const answer = await fetch(`${server.clientUrl}/v3/kv/${path}`, { method: 'POST', body })
      return answer.text()
    }
    const whole = JSON.parse(await ask('range')) as { kvs: { key: string }[]; count: string }
    assert.equal(whole.count, String(KEYS))
    assert.deepEqual(
      whole.kvs.map(({ key }) => Buffer.from(key, 'base64').toString()),
      Array.from({ length: KEYS }, (_, i) => nameOf(i)),
    )
    const lines = (await ask('rangestream')).trimEnd().split('\n')
    const parts = lines.map((line) => JSON.parse(line) as { result: { range_response: typeof whole } })
    assert.deepEqual(
      parts.flatMap(({ result }) => result.range_response.kvs),
      whole.kvs,
    )
    assert.equal(parts.at(-1)?.result.range_response.count, String(KEYS))
  })

  void test('a transaction comes as JSON, too', async () => {
    const body = JSON.stringify({ success: [{ request_range: { key: 'aw==', range_end: 'bA==' } }] })
    const answer = await fetch(`${server.clientUrl}/v3/kv/txn`, { method: 'POST', body })
    const { responses } = (await answer.json()) as { responses: { response_range: { kvs: unknown[] } }[] }
    assert.equal(responses[0]?.response_range.kvs.length, KEYS)
  })

  void test('etcdctl prints the same with and without --stream', async () => {
    const [program, ...words] = ourCtlCommand()
    const get = async (...flags: string[]): Promise<string> => {
      const args = [...words, `--endpoints=${server.endpoint}`, 'get', 'k', '--prefix', ...flags]
      return (await run(program!, args, { maxBuffer: 64 * MEBIBYTE })).stdout
    }
    for (const flags of [[], ['--limit=99', '-w', 'json'], ['--count-only', '-w', 'fields']])
      assert.equal(await get('--stream', ...flags), await get(...flags), flags.join(' '))
  })

  const { Range, Txn } = etcdserverpb.KVService
  const range = { request: { case: 'requestRange', value: ALL } } as const
  const put = { request: { case: 'requestPut', value: { key: Buffer.from('other') } } } as const
  for (const { name, path, message } of [
    { name: 'ranges', path: Range.path, message: Range.request.encode(ALL) },
    { name: 'transactions that read', path: Txn.path, message: Txn.request.encode({ success: [range] }) },
    {
      name: 'transactions that write',
      path: Txn.path,
      message: Txn.request.encode({ success: [put, range] }),
    },
  ])
    void test(`many who ask and do not read take little memory, and hold up nobody else: ${name}`, async () => {
      const before = memoryBytes(server.pid, 'anonymous')
      const sessions = Array.from({ length: 20 }, () => askWithoutReading(server.clientUrl, path, message, 5))
      for (let i = 0; i < 5; i++) {
        const { responses } = await client.kv.txn({ success: [range] })
        assert.equal((responses[0]!.response!.value as etcdserverpb.RangeResponse).count, KEYS)
        assert.equal((await client.kv.range(ALL)).count, KEYS)
      }
      const after = memoryBytes(server.pid, 'anonymous')
      for (const session of sessions) session.destroy()
      // The responses would total 1.2 GB.
      if (before !== undefined)
        assert.ok(after! - before < 200 * MEBIBYTE, `${(after! - before) / MEBIBYTE} MiB`)
    })
})

void test('unread streams of large values stay within the memory budget', async (context) => {
  const server = await ServerProcess.start(context, { flags: [`--max-client-memory-bytes=${BUDGET_BYTES}`] })
  const client = await Client.connect({ endpoints: [server.endpoint] })
  freeAfter(context, () => client.close())
  for (let i = 0; i < 3; i++) await client.kv.put({ key: Buffer.from(nameOf(i)), value: Buffer.alloc(1e6) })
  const { path, request } = etcdserverpb.KVService.RangeStream
  const before = memoryBytes(server.pid, 'anonymous')
  let peak = 0
  const sampler = setInterval(() => (peak = Math.max(peak, memoryBytes(server.pid, 'anonymous') ?? 0)), 10)
  freeAfter(context, () => clearInterval(sampler))
  const session = askWithoutReading(server.clientUrl, path, request.encode(ALL), 200)
  freeAfter(context, () => session.destroy())
  // The response to a ping follows the requests.
  await once(session, 'remoteSettings')
  await new Promise((resolve) => session.ping(resolve))
  for (let i = 0; i < 5; i++) assert.equal((await all(client.kv.rangeStream(ALL))).at(-1)?.count, 3)
  // The responses would total 600 MB.
  if (before !== undefined) assert.ok(peak - before < 200 * MEBIBYTE, `${(peak - before) / MEBIBYTE} MiB`)
})

void test('a deletion of thousands of keys returns them, and so does their lease', async (context) => {
  const server = await ServerProcess.start(context)
  const client = await Client.connect({ endpoints: [server.endpoint] })
  freeAfter(context, () => client.close())
  const { ID } = await client.lease.grant({ TTL: 1000n })
  const names = Array.from({ length: 2500 }, (_, i) => nameOf(i))
  let revision = 0
  for (let from = 0; from < names.length; from += 100) {
    const puts = names.slice(from, from + 100).map((name) => {
      return { request: { case: 'requestPut', value: { key: Buffer.from(name), lease: ID } } } as const
    })
    revision = (await client.kv.txn({ success: puts })).header!.revision
  }
  const life = await client.lease.timeToLive({ ID, keys: true })
  assert.deepEqual([life.ID, life.grantedTTL, life.keys.map(textOf)], [ID, 1000n, names])
  // The previous values are read after the deletion, so the compaction that follows must not remove them first.
  const [{ deleted, prevKvs }] = await Promise.all([
    client.kv.deleteRange({ ...ALL, prevKv: true }),
    client.kv.compact({ revision: BigInt(revision + 1) }),
  ])
  assert.deepEqual([deleted, prevKvs.map(({ key }) => textOf(key))], [names.length, names])
})

void test('a deletion of thousands of keys comes to watchers in one response, as JSON, too', async (context) => {
  const server = await ServerProcess.start(context)
  const client = await Client.connect({ endpoints: [server.endpoint] })
  freeAfter(context, () => client.close())
  const names = Array.from({ length: 5000 }, (_, i) => nameOf(i))
  for (let from = 0; from < names.length; from += 100) {
    const puts = names.slice(from, from + 100).map((name) => {
      return { request: { case: 'requestPut', value: { key: Buffer.from(name) } } } as const
    })
    await client.kv.txn({ success: puts })
  }
  const body = JSON.stringify({ create_request: { key: 'aw==', range_end: 'bA==', prev_kv: true } })
  const answer = await fetch(`${server.clientUrl}/v3/watch`, { method: 'POST', body })
  const deletion = { request: { case: 'requestDeleteRange', value: { ...ALL, prevKv: true } } } as const
  const { responses } = await client.kv.txn({ success: [deletion] })
  const { prevKvs } = responses[0]!.response!.value as etcdserverpb.DeleteRangeResponse
  assert.deepEqual(
    prevKvs.map(({ key }) => textOf(key)),
    names,
  )
  await client.kv.put({ key: Buffer.from('k') })
  const told: string[][] = []
  const input = Readable.fromWeb(answer.body!)
  for await (const line of createInterface({ input })) {
    const { events = [] } = (JSON.parse(line) as { result: { events?: { prev_kv?: { key: string } }[] } })
      .result
    if (told.push(events.map((event) => atob(event.prev_kv?.key ?? ''))) === 3) break
  }
  input.destroy()
  assert.deepEqual(told, [[], names, ['']])
})

void test('thousands of leases come in one list, as JSON, too', async (context) => {
  const server = await ServerProcess.start(context)
  const client = await Client.connect({ endpoints: [server.endpoint] })
  freeAfter(context, () => client.close())
  const ids = Array.from({ length: 2500 }, (_, i) => BigInt(i + 1))
  await Promise.all(ids.map((ID) => client.lease.grant({ ID, TTL: 1000n })))
  const { leases } = await client.lease.list()
  assert.deepEqual(
    leases.map(({ ID }) => ID).sort((a, b) => Number(a - b)),
    ids,
  )
  const answer = await fetch(`${server.clientUrl}/v3/lease/leases`, { method: 'POST', body: '{}' })
  assert.equal(((await answer.json()) as { leases: unknown[] }).leases.length, ids.length)
})

async function all<T>(parts: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = []
  for await (const part of parts) found.push(part)
  return found
}

/** Sends a request repeatedly, with a flow-control window of zero. */
function askWithoutReading(
  url: string,
  path: string,
  message: Uint8Array,
  times: number,
): ClientHttp2Session {
  const session = connect(url, { settings: { initialWindowSize: 0 } })
  session.on('error', () => undefined)
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(message.length, 1)
  for (let i = 0; i < times; i++) {
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' }
    session
      .request(headers)
      .on('error', () => undefined)
      .end(Buffer.concat([prefix, message]))
  }
  return session
}
