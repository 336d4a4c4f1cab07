// Lost packets hold up the Raft messages of a connection, while requests on other connections get through.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { OperatedCluster } from './operated-cluster.ts'
import type { Node } from './sim-node.ts'

const LEASE = 7n
const TTL = 5

async function start(members = 3, electionTimeoutMs = 1000): Promise<OperatedCluster> {
  const flags = ['--pre-vote=true', `--election-timeout=${electionTimeoutMs}`]
  const cluster = await OperatedCluster.start({ members, flags })
  assert.equal(await cluster.ask(etcdserverpb.LeaseService.LeaseGrant, { ID: LEASE, TTL: BigInt(TTL) }), '')
  return cluster
}

function renew(cluster: OperatedCluster, { parts, loop }: Node): Promise<unknown> {
  const outcome = new Promise((resolve) => {
    parts.leaseRouter.renew(LEASE, {
      deadlineMs: loop.deadlineMs(),
      ended: false,
      renewed: resolve,
      failed: resolve,
    })
  })
  return cluster.settle('a renewal', outcome)
}

function loseRaftMessagesTo({ loop }: Node): void {
  loop.receive = () => undefined
}

for (const role of ['leader', 'follower'] as const) {
  void test(`a lease survives if its renewal through a ${role} arrives in time, and is confirmed late`, async () => {
    const cluster = await start(5, 3000)
    await cluster.pass(TTL * 1000 - 500)
    cluster.network.setLinks({ delayMinMs: 700, delayMaxMs: 700 })
    // The forwarded request is not delayed. The leader still needs a third member to confirm it.
    cluster.network.setRoute(cluster.follower.name, cluster.leader!.name, {})
    cluster.network.setRoute(cluster.leader!.name, cluster.follower.name, {})
    const expiryMs = cluster.clock.monotonicMs() + 500
    assert.equal(await renew(cluster, cluster[role]!), TTL)
    assert.ok(cluster.clock.monotonicMs() > expiryMs)
  })
}

void test('a renewal through a follower of three members needs no Raft message', async () => {
  const cluster = await start()
  for (const node of cluster.nodes) loseRaftMessagesTo(node)
  assert.equal(await renew(cluster, cluster.follower), TTL)
})

void test('a leader and one follower of five members acknowledge no renewal', async () => {
  const cluster = await start(5)
  for (const node of cluster.nodes) loseRaftMessagesTo(node)
  assert.match(String(await renew(cluster, cluster.follower)), /no leader/)
})

void test('a leader that steps down forwards its pending renewals before it hears from its successor', async () => {
  const cluster = await start()
  loseRaftMessagesTo(cluster.leader!)
  assert.equal(await renew(cluster, cluster.leader!), TTL)
})
