// @tier ci
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Client } from '@etcd-ts/client'
import { eventually } from '@etcd-ts/testkit'
import { WAIT_MS, Workbench } from '../testing/workbench.ts'
import { Mirror } from './mirror.ts'

const KEYS = 150
const EVERYTHING = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }

async function contentOf(client: Client): Promise<string[]> {
  const { kvs } = await client.kv.range(EVERYTHING)
  return kvs.map(({ key, value, version }) => `${Buffer.from(key).toString()} ${value[0]} ${version}`)
}

for (const { name, limits, repeated } of [
  { name: 'large changes', limits: { maxRequestBytes: 100_000 }, repeated: [] },
  { name: 'a backlog of changes', limits: { maxTxnOps: 20 }, repeated: [1, 1, 2, 1] },
]) {
  void test(`a mirror merges ${name} within the limits of the destination, and skips no version`, async (t) => {
    const bench = new Workbench(t)
    const { client: source } = await bench.start({ dataDir: bench.path('source') })
    const { client: destination } = await bench.start({ dataDir: bench.path('destination'), ...limits })
    const put = (i: number) => source.kv.put({ key: Buffer.from(`key${i}`), value: Buffer.alloc(8000, i) })
    await Promise.all(Array.from({ length: KEYS }, (_, i) => put(i)))
    for (const i of repeated) await put(i)
    const prefix = Buffer.alloc(0)
    const mirror = new Mirror({
      source,
      destination,
      prefix,
      destinationPrefix: prefix,
      fromRevision: 2n,
      operationsMax: 128,
      mergeAfterMs: 0,
    })
    const isDone = () => Promise.resolve(mirror.count === KEYS + repeated.length || undefined)
    await Promise.race([mirror.run(), eventually('the mirror', WAIT_MS, isDone)])
    assert.deepEqual(await contentOf(destination), await contentOf(source))
    const { revision } = (await destination.kv.range(EVERYTHING)).header!
    assert.ok(revision < KEYS / 3, `${revision} revisions`)
  })
}

void test('after a short burst, each change has its own revision at the destination', async (t) => {
  const bench = new Workbench(t)
  const { client: source } = await bench.start({ dataDir: bench.path('source') })
  const { client: destination } = await bench.start({ dataDir: bench.path('destination') })
  await Promise.all(Array.from({ length: 20 }, (_, i) => source.kv.put({ key: Buffer.from(`key${i}`) })))
  const prefix = Buffer.alloc(0)
  const options = { prefix, destinationPrefix: prefix, fromRevision: 2n, operationsMax: 128 }
  const mirror = new Mirror({ source, destination, ...options })
  const isDone = () => Promise.resolve(mirror.count === 20 || undefined)
  await Promise.race([mirror.run(), eventually('the mirror', WAIT_MS, isDone)])
  assert.deepEqual((await destination.kv.range(EVERYTHING)).kvs, (await source.kv.range(EVERYTHING)).kvs)
})
