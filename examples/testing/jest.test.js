const { startCluster } = require('etcd-ts/testing')

let cluster
beforeAll(async () => {
  cluster = await startCluster({ members: 3 })
})
afterAll(() => cluster.close())

test('a write survives the crash of the member that accepted it', async () => {
  const etcd = cluster.client()
  await cluster.members[0].client().put('color', 'blue')
  await cluster.members[0].kill()
  expect((await etcd.get('color')).value).toBe('blue')
})
