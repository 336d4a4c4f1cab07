import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { OperatedCluster } from '../operated-cluster.ts'
import { WireNetwork } from './wire-network.ts'

void test('a new member joins although its name led to another member at first', async (t) => {
  const cluster = await OperatedCluster.start({ network: (cluster) => new WireNetwork(cluster) })
  t.after(() => cluster.close())
  const added = cluster.addNode()
  const { tcp } = cluster.network as WireNetwork
  tcp.names.set(added.name, { delayMs: 0, host: cluster.follower.name })
  await cluster.ask(etcdserverpb.ClusterService.MemberAdd, { peerURLs: [added.peerUrl] })
  await cluster.pass(2000)
  await cluster.rejoin()
})
