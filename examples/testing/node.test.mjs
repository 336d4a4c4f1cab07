import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { startCluster } from 'etcd-ts/testing'

let cluster
before(async () => {
  cluster = await startCluster({ members: 3 })
})
after(() => cluster.close())

test('a write survives the crash of the member that accepted it', async () => {
  const etcd = cluster.client()
  await cluster.members[0].client().put('color', 'blue')
  await cluster.members[0].kill()
  assert.equal((await etcd.get('color')).value, 'blue')
})
