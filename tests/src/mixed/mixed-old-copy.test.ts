// @tier ci
import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ClusterProcess, eventually, findEtcd, makeTempDir, ourServer, skipWithout } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { assertEqualPairs, fill } from '../common/mixed-programs.ts'

const etcd = findEtcd('3.7')?.server

void test(
  'a follower that starts from an old copy under a leader of etcd waits quietly, and its advice cures it',
  { skip: skipWithout(etcd, 'etcd 3.7') },
  async (t) => {
    // A long election timeout keeps the leader in place on a busy machine.
    const flags = () => ['--election-timeout=3000']
    const cluster = await ClusterProcess.start(t, { programs: [etcd!, etcd!, ourServer()], flags })
    const [leader, other, member] = [cluster.member('m1'), cluster.member('m2'), cluster.member('m3')]
    await cluster.moveLeader(leader)
    const copy = join(makeTempDir(t, 'copy'), 'data')
    await member.stop()
    cpSync(member.server.dataDir, copy, { recursive: true })
    await member.start()
    await fill(t, cluster, 20)
    await cluster.settled()
    await member.stop()
    member.wipe()
    cpSync(copy, member.server.dataDir, { recursive: true })
    member.server.spawn()

    const lines = () => member.server.log.lines.filter((line) => line.includes('has lost entries'))
    await eventually('the advice', SOON_MS, async () => lines()[0])
    const receivedBytes = async (): Promise<number> => {
      const page = await (await fetch(`${leader.server.clientUrl}/metrics`)).text()
      const name = `etcd_network_peer_received_bytes_total{From="${member.id.toString(16)}"}`
      return Number(page.split(name)[1]!.split('\n')[0])
    }
    const [bytesBefore, startMs] = [await receivedBytes(), performance.now()]
    await eventually(
      'some heartbeats',
      SOON_MS,
      async () => (await receivedBytes()) > bytesBefore + 500 || undefined,
    )
    // A heartbeat response has about 50 bytes, and is due every 100 ms. A busy machine only lowers the rate.
    const bytes = (await receivedBytes()) - bytesBefore
    assert.ok(bytes < 2000 + 2 * (performance.now() - startMs), `${bytes} bytes`)
    assert.equal(lines().length, 1)
    assert.match(lines()[0]!, /stays behind.*etcdctl move-leader/)
    await eventually('the advice in the status', SOON_MS, async () => {
      const page = await (await fetch(`${member.server.clientUrl}/readyz?verbose`)).text()
      return page.includes('etcdctl move-leader') || undefined
    })

    await cluster.moveLeader(other)
    await assertEqualPairs(cluster)
  },
)
