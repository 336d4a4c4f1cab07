import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { OperatedCluster } from '../operated-cluster.ts'

void test('a new member joins although its name led to another member at first', async (t) => {
  const cluster = await OperatedCluster.start({ hasWireClients: true })
  t.after(() => cluster.close())
  const added = cluster.addNode()
  const { tcp } = cluster.network
  tcp.names.set(added.name, { delayMs: 0, host: cluster.follower.name })
  await cluster.ask(etcdserverpb.ClusterService.MemberAdd, { peerURLs: [added.peerUrl] })
  await cluster.pass(2000)
  await cluster.rejoin()
})
