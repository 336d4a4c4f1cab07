// A partitioned leader serves no linearizable read, even while it still believes that it leads. A serializable read
// returns the old value with the old revision. All members agree once the partition heals.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { eventually } from '@etcd-ts/testkit'
import { CATCH_UP_MS, SOON_MS, others, refusal, startCluster } from '../common/cluster-faults.ts'

const { Put, Range, Txn } = etcdserverpb.KVService
const KEYS = Array.from({ length: 10 }, (_, i) => Buffer.from(`key ${i}`))
/** A member that waits for a majority gives up after seven seconds, with the default election timeout. */
const GIVES_UP_MS = 12_000

void test('a leader that is cut off answers no linearizable read', async (t) => {
  const cluster = await startCluster(t, { links: true })
  const old = await cluster.leader()
  for (const key of KEYS) await old.grpc.call(Put, { key, value: Buffer.from('old') })
  const oldRevision = 1 + KEYS.length
  cluster.isolate(old)
  // These reads start before the new writes. If they complete after them, they must not return the old value.
  const askedEarly = KEYS.map((key) => refusal(old, Range, { key }, { timeoutMs: GIVES_UP_MS }))
  const leader = await cluster.leader({ among: others(cluster.members, old) })
  for (const key of KEYS) await leader.grpc.call(Put, { key, value: Buffer.from('new') })

  const range = { case: 'requestRange', value: { key: KEYS[0] } } as const
  const asked = [
    ...KEYS.map((key) => refusal(old, Range, { key }, { timeoutMs: GIVES_UP_MS })),
    refusal(old, Txn, { success: [{ request: range }] }, { timeoutMs: GIVES_UP_MS }),
    refusal(old, Put, { key: Buffer.from('lost'), value: Buffer.from('x') }, { timeoutMs: GIVES_UP_MS }),
  ]
  const { kvs, header } = await old.grpc.call(Range, { key: KEYS[9], serializable: true })
  assert.equal(Buffer.from(kvs[0]?.value ?? []).toString(), 'old')
  assert.equal(kvs[0]?.modRevision, oldRevision)
  assert.equal(header?.revision, oldRevision)
  for (const { code, message } of await Promise.all([...askedEarly, ...asked])) {
    // Real etcd 3.4 reports its own deadline with the code for unknown errors.
    assert.ok([2, 4, 14].includes(code), message)
  }
  await eventually('the old leader has stepped down', SOON_MS, async () => {
    const status = await old.status()
    return status.leader === old.id ? undefined : true
  })

  cluster.heal()
  await eventually('the old leader has caught up', CATCH_UP_MS, async () => {
    const answer = await old.grpc.call(Range, { key: KEYS[9] }, { timeoutMs: 2000 })
    return Buffer.from(answer.kvs[0]?.value ?? []).toString() === 'new' ? true : undefined
  })
  // The write that was sent to the old leader is now on all members or on none.
  await cluster.assertEqualHashes()
})
