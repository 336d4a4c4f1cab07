import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { ClusterProcess } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { databaseOf } from './corrupt-value.ts'

const { Put, Range } = etcdserverpb.KVService
const MARKER = 'precious value'
const V2_VALUE = 'precious-v2-value'
const key = Buffer.from('key')
const value = Buffer.from(MARKER.repeat(10))

void test(
  'a snapshot that changes in transit is rejected, and sent again',
  { skip: skipUnlessOurs },
  async (t) => {
    const flags = ['--snapshot-count=2', '--snapshot-catchup-entries=1']
    const cluster = await ClusterProcess.start(t, { size: 1, links: true, flags })
    const leader = cluster.members[0]!
    await leader.grpc.call(Put, { key, value })
    await fetch(`${leader.server.clientUrl}/v2/keys/key?value=${V2_VALUE}`, { method: 'PUT' })
    for (let i = 0; i < 10; i++) await leader.grpc.call(Put, { key: Buffer.from('other') })
    await leader.server.log.waitFor(/saved snapshot/, { timeoutMs: SOON_MS })
    const member = await cluster.announce({ learner: true })

    const startWithFault = async (): Promise<void> => {
      let transfers = 0
      // The first transfer has a fault in its database, and the second in its v2 store, which precedes the database.
      cluster.links.onData = (chunk) => {
        if (chunk.includes(V2_VALUE)) transfers++
        const at = chunk.indexOf(transfers === 1 ? MARKER : V2_VALUE)
        if (at >= 0 && transfers <= 2) chunk[at]! ^= 1
      }
      await member.start()
      await member.grpc.connected()
      const { kvs } = await member.grpc.call(Range, { key, serializable: true })
      assert.deepEqual(Buffer.from(kvs[0]!.value), value)
      assert.match(await (await fetch(`${member.server.clientUrl}/v2/keys/key`)).text(), new RegExp(V2_VALUE))
      assert.match(member.server.linesOfThisRun().join('\n'), /failed to save incoming.*wrong checksum/)
    }
    await t.test('to a follower', startWithFault)
    await member.stop()
    rmSync(databaseOf(member))
    await t.test('for a repair', startWithFault)
  },
)
