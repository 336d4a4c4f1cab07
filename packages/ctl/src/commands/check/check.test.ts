import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { run } from '../../main.ts'
import { MemoryIo } from '../../testing/memory-io.ts'
import { startStub } from '../../testing/stub-member.ts'
import { runLoad } from './load.ts'

const { Put, Range } = etcdserverpb.KVService

for (const command of ['perf', 'datascale']) {
  void test(`check ${command} with an empty prefix asks for any key`, async (t) => {
    const ranges: string[] = []
    const endpoint = await startStub(t, [
      [
        Range.path,
        {
          kind: 'unary',
          handle(call, request) {
            const { key, rangeEnd } = Range.request.decode(Buffer.from(request))
            ranges.push(Buffer.concat([key, rangeEnd]).toString('hex'))
            call.respond(Range.response.encode({ kvs: [{ key: Buffer.from('a') }], count: 1 }))
          },
        },
      ],
    ])
    const io = new MemoryIo({ ETCDCTL_ENDPOINTS: endpoint })
    assert.equal(await run(['check', command, '--prefix='], io), 3)
    assert.equal(io.stderr, 'Error: prefix "" has keys. Delete with etcdctl del --prefix  first\n')
    assert.deepEqual(ranges, ['0000'])
  })
}

void test('a load never exceeds its target rate', async (t) => {
  const endpoint = await startStub(t, [
    [Put.path, { kind: 'unary', handle: (call) => call.respond(Put.response.encode({})) }],
  ])
  const client = await Client.connect({ endpoints: [endpoint] })
  t.after(() => client.close())
  const load = { prefix: 'p', keyBytes: 16, valueBytes: 1, writesPerSecond: 20, seconds: 0.2 }
  const report = await runLoad([client], { ...load, onTick: () => undefined })
  assert.ok(report.writesPerSecond < 20, `${report.writesPerSecond} writes/s`)
})
