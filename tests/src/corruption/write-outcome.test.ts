// A write that meets a corrupt row is already committed, so its error must not read as a rejection.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { ClusterProcess } from '@etcd-ts/testkit'
import { refusal } from '../common/cluster-faults.ts'
import { skipUnlessOurs as skip } from '../crash/written-server.ts'
import { corrupt, databaseOf, fill } from './corrupt-value.ts'

const { Range, Txn } = etcdserverpb.KVService
const written = Buffer.from('written')
const put = (key: Uint8Array) => ({ request: { case: 'requestPut', value: { key } } }) as const

for (const { when, keyCount } of [
  { when: 'after', keyCount: 5000 },
  { when: 'while', keyCount: 0 },
]) {
  void test(
    `a txn that reads a corrupt row ${when} a single member applies it is Unavailable`,
    { skip },
    async (t) => {
      const cluster = await ClusterProcess.start(t, { size: 1, flags: ['--max-txn-ops=5000'] })
      const member = cluster.members[0]!
      await cluster.call(Txn, {
        success: Array.from({ length: keyCount }, (_, i) => put(Buffer.from(`k${i}`))),
      })
      const range = { key: Buffer.from('k'), rangeEnd: Buffer.from('q'), revision: await fill(cluster) }
      await corrupt(databaseOf(member))

      const error = await refusal(member, Txn, {
        success: [{ request: { case: 'requestRange', value: range } }, put(written)],
      })
      if (when === 'after') assert.equal((await cluster.call(Range, { key: written })).count, 1)
      assert.equal(error.code, Code.Unavailable, error.text)
    },
  )
}
