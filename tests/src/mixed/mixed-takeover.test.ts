// Our server starts on a data directory of real etcd. All data and all ids are preserved.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  GrpcClient,
  type Scope,
  ServerProcess,
  WriteLoad,
  count,
  freeAfter,
  toBytes,
  tier,
} from '@etcd-ts/testkit'
import { openFlags, ours, real, skipWithoutReal } from '../common/mixed-programs.ts'

const { KVService, LeaseService, MaintenanceService } = etcdserverpb

const writesPerRound = count({ ci: 300, local: 200 })

function keptDatabaseOf(server: ServerProcess): string {
  return join(server.dataDir, 'member', 'snap', 'db.etcd')
}

void test(
  'ours is started on the data directories of a cluster of real etcd, one after the other, under load',
  { skip: skipWithoutReal, ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { program: real, flags: openFlags })
    const load = WriteLoad.start(t, { endpoints: () => cluster.endpoints })
    await load.progress(writesPerRound)
    for (const [i, member] of cluster.members.entries()) {
      if (i === 0) await member.kill()
      else await member.stop()
      member.server.program = ours
      member.server.flags = openFlags(ours)
      await member.start()
      assert.equal((await member.status()).header?.memberId, member.id)
      assert.ok(existsSync(keptDatabaseOf(member.server)))
      await load.progress(writesPerRound)
    }
    await load.stop()
    await cluster.assertEqualHashes()
    for (const { endpoint } of cluster.members) await load.check(endpoint)
  },
)

void test(
  'a data directory of real etcd: ours waits for its member to end, and then has all that it had',
  { skip: skipWithoutReal },
  async (t) => {
    const flags = ['--enable-v2', '--snapshot-count=100']
    const theirs = await ServerProcess.start(t, { program: real, flags })
    const filled = await fill(t, theirs)

    const successor = await ServerProcess.create(t, { program: ours, flags, dataDir: theirs.dataDir })
    successor.spawn()
    await successor.log.waitFor(/another process holds the data directory/)
    await theirs.stop()
    await successor.log.waitFor(successor.program.readyLine)
    assert.deepEqual(await contentsOf(t, successor, filled.leaseId), filled.contents)

    // From now on the directory belongs to our server.
    await successor.kill()
    await successor.start()
    assert.deepEqual(await contentsOf(t, successor, filled.leaseId), filled.contents)
  },
)

async function fill(t: Scope, server: ServerProcess): Promise<{ leaseId: bigint; contents: unknown }> {
  const grpc = new GrpcClient(server.endpoint)
  freeAfter(t, () => grpc.close())
  const { ID: leaseId } = await grpc.call(LeaseService.LeaseGrant, { TTL: 1000n })
  for (let i = 0; i < 300; i++) {
    const lease = i % 10 === 0 ? leaseId : 0n
    await grpc.call(KVService.Put, { key: toBytes(`key ${i % 70}`), value: toBytes(`value ${i}`), lease })
  }
  await grpc.call(KVService.DeleteRange, { key: toBytes('key 1'), rangeEnd: toBytes('key 2') })
  await grpc.call(KVService.Compact, { revision: 200n, physical: true })
  for (const key of ['a', 'b/c', 'b/d']) {
    await fetch(`${server.clientUrl}/v2/keys/${key}`, {
      method: 'PUT',
      body: new URLSearchParams({ value: key }),
    })
  }
  return { leaseId, contents: await contentsOf(t, server, leaseId) }
}

/** A member's state as clients see it. */
async function contentsOf(t: Scope, server: ServerProcess, leaseId: bigint): Promise<unknown> {
  const grpc = new GrpcClient(server.endpoint)
  freeAfter(t, () => grpc.close())
  const { header, hash, compactRevision } = await grpc.call(MaintenanceService.HashKV, { revision: 0n })
  const { grantedTTL, keys } = await grpc.call(LeaseService.LeaseTimeToLive, { ID: leaseId, keys: true })
  const v2 = await fetch(`${server.clientUrl}/v2/keys/?recursive=true&sorted=true`)
  const { clusterId, memberId, revision } = header!
  const ids = { clusterId, memberId, revision }
  return { ids, hash, compactRevision, grantedTTL, keys: keys.length, v2: await v2.json() }
}
