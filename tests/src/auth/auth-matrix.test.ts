// Every call, by every kind of user, over gRPC and through the JSON gateway: at each member of a cluster, one of which has
// its users and roles from a snapshot.
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterMember, ClusterProcess, inCi, toBytes } from '@etcd-ts/testkit'
import { addCallers, checkRow, signInCallers } from './check-row.ts'
import { callers, rows } from './matrix.ts'
import { QUICK_PASSWORDS, enableAuth, signInAtAll } from './users.ts'
import { grpcWire, jsonWire } from './wires.ts'

void test('each call is answered for those alone who have a right to it', async (t) => {
  const flags = [QUICK_PASSWORDS, '--snapshot-count=20', '--snapshot-catchup-entries=5']
  const cluster = await ClusterProcess.start(t, { size: inCi ? 3 : 1, flags })
  const [first, , away] = cluster.members as [ClusterMember, ClusterMember?, ClusterMember?]
  await away?.kill()
  await addCallers(first.grpc)
  await enableAuth(first.grpc)
  for (let i = 0; i < 50; i++)
    await first.grpc.call(etcdserverpb.KVService.Put, { key: toBytes('k'), value: toBytes(`${i}`) })
  await away?.start()
  await away?.receivedSnapshot()
  await signInAtAll(cluster.members)

  for (const member of cluster.members) {
    const tokens = await signInCallers(member.grpc)
    for (const wire of [grpcWire(t, member), jsonWire(t, member)]) {
      for (const caller of callers) {
        const called = rows.filter((row) => wire.has(row.method) && !(caller === 'root' && row.notAsRoot))
        await Promise.all(called.map((row) => checkRow(row, wire, caller, tokens)))
      }
    }
  }
})
