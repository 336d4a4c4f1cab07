// @tier long
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { FaultInjector, freeAfter } from '@etcd-ts/testkit'
import { isOurs, others, startCluster } from '../common/cluster-faults.ts'

const quiet = { key: Buffer.from('quiet') }
const busy = { key: Buffer.from('busy') }

void test(
  'reads and quiet watches leave a member whose WAL hangs, while a write waits for it',
  { skip: !isOurs },
  async (t) => {
    const faults = new FaultInjector(t)
    const cluster = await startCluster(t, { env: faults.environment() })
    const leader = await cluster.leader()
    const { server } = others(cluster.members, leader)[0]!
    const endpoints = [server.endpoint, leader.server.endpoint]
    const failures: unknown[] = []
    const record = (failure: unknown): void => void failures.push(failure)
    const client = Client.create({ endpoints, healthChecks: true, onRetry: record })
    freeAfter(t, () => client.close())
    // Once both members are connected, they take turns, so each gets one of every two calls.
    const used = new Set<bigint>()
    while (used.size < endpoints.length) used.add((await client.kv.put(busy)).header!.memberId)
    const watchers = endpoints.map(() => client.watch(quiet, { ownStream: true, onInterrupted: record }))
    await Promise.all(watchers.map(({ created }) => created))
    await client.kv.put(busy)
    await client.kv.compact({ revision: BigInt((await client.kv.put(busy)).header!.revision) })
    await Promise.all(endpoints.map(() => client.kv.range(busy)))

    const heal = faults.inject({ calls: ['fdatasync'], path: `^${server.dataDir}/member/wal`, stalls: true })
    const writes = endpoints.map(() => client.kv.put(quiet))
    await Promise.race(writes)
    await Promise.all(endpoints.map(() => client.kv.range(quiet)))
    const { revision } = (await client.kv.put(quiet)).header!
    for (const watcher of watchers) {
      const revisions: number[] = []
      while (!revisions.includes(revision)) {
        const { events } = (await watcher.next()).value!
        revisions.push(...events.map(({ kv }) => kv!.modRevision))
      }
      assert.deepEqual(revisions, [revision - 2, revision - 1, revision])
    }
    heal()
    await Promise.all(writes)
    assert.deepEqual(failures, [undefined], 'one watch was interrupted, without an error')
  },
)
