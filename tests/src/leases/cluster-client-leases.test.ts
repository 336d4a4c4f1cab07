// Leases that our client keeps alive, while members stall and die.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { Client, type KeptLease } from '@etcd-ts/client'
import { type ClusterMember, eventually } from '@etcd-ts/testkit'
import { SOON_MS, startCluster } from '../common/cluster-faults.ts'

const LEASES = 20
const TTL_SECONDS = 6n

interface Kept {
  readonly lease: KeptLease
  readonly key: Buffer
  /** The time of the last renewal, and the member that served it. */
  renewedMs: number
  memberId: bigint
}

void test(`${LEASES} leases that the client keeps alive survive stalled and killed members`, async (t) => {
  const cluster = await startCluster(t)
  const client = await Client.connect({ endpoints: cluster.endpoints })
  t.after(() => client.close())
  const keep = async (_: unknown, i: number): Promise<Kept> => {
    const askedMs = performance.now()
    const { ID, TTL } = await client.lease.grant({ TTL: TTL_SECONDS })
    const key = Buffer.from(`kept ${i}`)
    await client.kv.put({ key, lease: ID })
    const kept = { key, renewedMs: 0, memberId: 0n }
    const lease = client.lease.keepAlive(ID, {
      granted: { ttlSeconds: TTL, askedMs },
      onRenewed: ({ header }) => {
        assert.equal(lease.live, true)
        kept.renewedMs = performance.now()
        kept.memberId = header!.memberId
      },
    })
    return Object.assign(kept, { lease })
  }
  const kept = await Promise.all(Array.from({ length: LEASES }, keep))
  const lostOnes = (): KeptLease[] => kept.map(({ lease }) => lease).filter(({ live }) => !live)
  const allRenewed = async (what: string, except?: ClusterMember): Promise<void> => {
    const sinceMs = performance.now()
    await eventually(`renewals ${what}`, SOON_MS, () => {
      assert.deepEqual(lostOnes(), [])
      const isRenewed = kept.every(
        ({ renewedMs, memberId }) => renewedMs > sinceMs && memberId !== except?.id,
      )
      return Promise.resolve(isRenewed || undefined)
    })
  }

  await allRenewed('at first')
  const serving = cluster.members.find(({ id }) => id === kept[0]!.memberId)!
  serving.pause()
  await allRenewed('while their member is paused', serving)
  serving.resume()
  const leader = await cluster.leader()
  await leader.kill()
  await allRenewed('without the leader', leader)
  await leader.start()

  const { count } = await client.kv.range({
    key: Buffer.from('kept '),
    rangeEnd: Buffer.from('kept!'),
    countOnly: true,
  })
  assert.equal(count, LEASES)

  const [ours, theirs, ...others] = kept.map(({ lease }) => lease)
  await client.lease.revoke({ ID: ours!.id })
  assert.equal(ours!.live, false)
  const other = await Client.connect({ endpoints: cluster.endpoints })
  t.after(() => other.close())
  await other.lease.revoke({ ID: theirs!.id })
  for (const lease of [ours, theirs]) {
    const error = await lease!.ended
    assert.ok(error instanceof ApiError && error.reason === 'leaseNotFound')
  }
  assert.ok(others.every(({ live }) => live))
})
