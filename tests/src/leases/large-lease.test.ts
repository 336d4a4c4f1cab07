// @tier long
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { startCluster } from '@etcd-ts/server'
import { freeAfter } from '@etcd-ts/testkit'

const NAME_BYTES = 1_400_000
const KEYS = 14

void test('every member names the keys of a lease, though they take more than 16 MiB', async (t) => {
  const cluster = await startCluster()
  freeAfter(t, () => cluster.close())
  const follower = cluster.members.find((member) => member !== cluster.leader)!
  const client = await Client.connect({ endpoints: follower.endpoints })
  freeAfter(t, () => client.close())
  const { ID } = await client.lease.grant({ TTL: 1000n })
  for (let i = 0; i < KEYS; i++) await client.kv.put({ key: Buffer.alloc(NAME_BYTES, `${i} `), lease: ID })
  const { keys, grantedTTL } = await client.lease.timeToLive({ ID, keys: true })
  assert.equal(grantedTTL, 1000n)
  assert.deepEqual(
    keys.map((key) => key.length),
    Array.from({ length: KEYS }, () => NAME_BYTES),
  )
})
