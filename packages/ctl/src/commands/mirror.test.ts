import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { run } from '../main.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { startStub, stubWatches, type StubMethod } from '../testing/stub-member.ts'

const { KVService } = etcdserverpb

interface Outcome {
  readonly io: MemoryIo
  readonly exit: number
  readonly ranges: etcdserverpb.RangeRequest[]
  readonly watched: etcdserverpb.WatchCreateRequest | undefined
  /** The writes at the destination, with transactions in brackets. */
  readonly written: string[]
}

/** Mirrors to an empty destination from a source that returns `pages` and then the watch `responses`. */
async function mirror(
  t: TestContext,
  flags: readonly string[],
  pages: readonly etcdserverpb.RangeResponseInit[],
  responses: readonly etcdserverpb.WatchResponseInit[],
): Promise<Outcome> {
  const ranges: etcdserverpb.RangeRequest[] = []
  const written: string[] = []
  const watches = stubWatches([...responses, { canceled: true, compactRevision: 99 }])
  const range: StubMethod = [
    KVService.Range.path,
    {
      kind: 'unary',
      handle(call, bytes) {
        call.respond(KVService.Range.response.encode(pages[ranges.length]!))
        ranges.push(KVService.Range.request.decode(Buffer.from(bytes)))
      },
    },
  ]
  const put: StubMethod = [
    KVService.Put.path,
    {
      kind: 'unary',
      handle(call, bytes) {
        written.push(shownPut(KVService.Put.request.decode(bytes)))
        call.respond(KVService.Put.response.encode({}))
      },
    },
  ]
  const txn: StubMethod = [
    KVService.Txn.path,
    {
      kind: 'unary',
      handle(call, bytes) {
        written.push(`[${KVService.Txn.request.decode(bytes).success.map(shownOperation).join(' ')}]`)
        call.respond(KVService.Txn.response.encode({ succeeded: true }))
      },
    },
  ]
  const source = await startStub(t, [range, watches.method])
  const destination = await startStub(t, [put, txn])
  const io = new MemoryIo({ ETCDCTL_ENDPOINTS: source })
  const exit = await run(['make-mirror', ...flags, destination], io)
  return { io, exit, ranges, watched: watches.creations[0], written }
}

function shownPut({ key, value }: etcdserverpb.PutRequest): string {
  return `${text(key)}=${text(value)}`
}

function shownOperation({ request }: etcdserverpb.RequestOp): string {
  if (request?.case === 'requestPut') return shownPut(request.value)
  assert(request?.case === 'requestDeleteRange')
  return `-${text(request.value.key)}${text(request.value.rangeEnd)}`
}

function text(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString()
}

const pair = (key: string, modRevision = 1): mvccpb.KeyValueInit => {
  return { key: Buffer.from(key), value: Buffer.from(String(modRevision)), modRevision }
}
const deleted = (key: string, modRevision: number): mvccpb.EventInit => {
  return { type: mvccpb.EventType.DELETE, kv: { key: Buffer.from(key), modRevision } }
}

const COMPACTED = 'Error: etcdserver: mvcc: required revision has been compacted\n'

void test('a mirror copies in pages at one revision, and then watches from the next', async (t) => {
  const pages = [
    { header: { revision: 7 }, more: true, kvs: [pair('a'), pair('b')] },
    { header: { revision: 9 }, kvs: [pair('c')] },
  ]
  const events = [{ kv: pair('d', 8) }, { kv: pair('e', 8) }, deleted('a', 9)]
  const { io, exit, ranges, watched, written } = await mirror(t, [], pages, [{ events }, {}])
  assert.deepEqual(
    ranges.map(({ key, rangeEnd, revision }) => [text(key), text(rangeEnd), revision]),
    [
      ['\0', '\0', 0n],
      ['b\0', '\0', 7n],
    ],
  )
  assert.deepEqual([text(watched!.key), text(watched!.rangeEnd), watched!.startRevision], ['\0', '\0', 8n])
  assert.deepEqual(written, ['a=1', 'b=1', 'c=1', '[d=8 e=8]', '[-a]'])
  assert.deepEqual([exit, io.stdout, io.stderr], [1, '', COMPACTED])
})

for (const { flags, keys } of [
  { flags: ['--prefix=k/'], keys: ['k/a', 'k/k/b'] },
  { flags: ['--prefix=k/', '--dest-prefix=there/'], keys: ['there/a', 'there/k/b'] },
  { flags: ['--prefix=k/', '--no-dest-prefix'], keys: ['a', 'k/b'] },
  { flags: ['--dest-prefix=there/'], keys: ['there/k/a', 'there/k/k/b'] },
]) {
  void test(`keys of a mirror with ${flags.join(' ')}`, async (t) => {
    const pages = [{ header: { revision: 7 }, kvs: [pair('k/a')] }]
    const { watched, written } = await mirror(t, flags, pages, [{ events: [{ kv: pair('k/k/b', 8) }] }])
    assert.deepEqual(written, [`${keys[0]}=1`, `[${keys[1]}=8]`])
    assert.equal(text(watched!.rangeEnd), flags[0] === '--prefix=k/' ? 'k0' : '\0')
  })
}

void test('a mirror with --rev skips the copy, and splits revisions that exceed --max-txn-ops', async (t) => {
  const events = [1, 2, 3, 4, 5].map((i) => ({ kv: pair(`k${i}`, i < 4 ? 4 : 5) }))
  const { ranges, watched, written } = await mirror(t, ['--rev=4', '--max-txn-ops=2'], [], [{ events }])
  assert.deepEqual([ranges.length, watched!.startRevision], [0, 4n])
  assert.deepEqual(written, ['[k1=4 k2=4]', '[k3=4]', '[k4=5 k5=5]'])
})
