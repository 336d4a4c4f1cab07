/** Restores with the real tools. `simulation/offline-restore-simulation.test.ts` has more mistakes, and crashes. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { Etcd } from '@etcd-ts/client'
import {
  type ClusterMember,
  type ClusterOptions,
  ClusterProcess,
  findEtcd,
  makeTempDir,
  ourUtlCommand,
  skipWithout,
} from '@etcd-ts/testkit'

async function startCluster(t: TestContext, options: ClusterOptions = {}) {
  const cluster = await ClusterProcess.start(t, options)
  const etcd = new Etcd({ endpoints: cluster.endpoints, timeoutMs: 60_000 })
  t.after(() => etcd.close())
  const file = join(makeTempDir(t), 'snapshot.db')
  const save = async (): Promise<void> => {
    await cluster.settled()
    await writeFile(file, etcd.maintenance.snapshot())
  }
  const restoreWith = async (
    { server }: ClusterMember,
    [utl, ...words] = ourUtlCommand(),
    ...flags: string[]
  ) => {
    if (server.running) await server.stop()
    await rm(server.dataDir, { recursive: true })
    await promisify(execFile)(utl!, [
      ...words,
      'snapshot',
      'restore',
      file,
      `--data-dir=${server.dataDir}`,
      `--name=${server.name}`,
      `--initial-cluster=${cluster.members.map(({ server }) => `${server.name}=${server.peerUrl}`).join()}`,
      `--initial-advertise-peer-urls=${server.peerUrl}`,
      `--initial-cluster-token=${cluster.token}`,
      ...flags,
    ])
  }
  /** Keeps the history, and with it the ID of the cluster. */
  const restore = (member: ClusterMember, ...flags: string[]) =>
    restoreWith(member, undefined, '--bump-revision=0', ...flags)
  return { cluster, etcd, save, restore, restoreWith }
}

void test('a member that is restored alone exits at every start, unless its snapshot was empty', async (t) => {
  const { cluster, etcd, save, restore } = await startCluster(t)
  const [lost, other] = await cluster.followers()
  const { server } = lost!
  await save()
  await etcd.put('owner', 'alice')
  await restore(lost!)
  await server.start()
  await cluster.assertEqualHashes()

  await save()
  await restore(lost!)
  for (const before of [async () => {}, () => cluster.moveLeader(other!)]) {
    await before()
    server.spawn()
    assert.equal((await server.exit()).code, 1)
    assert.match(
      server.linesOfThisRun().join(),
      /this member from \[revision=2 .*the leader from \[revision=1 /,
    )
  }
})

void test('a restored database is not run with the WAL of the old cluster', async (t) => {
  const wal = join(makeTempDir(t), 'wal')
  const { cluster, etcd, save, restore } = await startCluster(t, { size: 1, flags: [`--wal-dir=${wal}`] })
  const member = cluster.members[0]!
  const { server } = member
  // The second time, the old WAL is that of a restore too.
  for (const version of [1, 2]) {
    await etcd.put('a', '')
    await save()
    await restore(member)
    if (version === 1) await rm(join(server.dataDir, 'member', 'wal'), { recursive: true })
    server.spawn()
    assert.equal((await server.exit()).code, 1)
    assert.match(server.linesOfThisRun().join(), /is from before the restore/)
    await rm(wal, { recursive: true })
    await restore(member, `--wal-dir=${wal}`)
    await server.start()
    assert.equal((await etcd.get('a')).version, version)
  }
})

const real = findEtcd('3.7')

void test(
  "members agree that were restored by our tool and by etcd's",
  { skip: skipWithout(real?.etcdutl, 'etcd 3.7') ?? false },
  async (t) => {
    const { cluster, etcd, save, restoreWith } = await startCluster(t)
    await etcd.put('a', '1')
    await etcd.put('b', '1', { lease: await etcd.lease(600) })
    await etcd.delete('a')
    await save()
    await cluster.kill()
    await Promise.all(
      cluster.members.map((member, i) =>
        restoreWith(
          member,
          i === 0 ? [real!.etcdutl] : undefined,
          '--bump-revision=1000',
          '--mark-compacted',
        ),
      ),
    )
    await cluster.start()
    await cluster.assertEqualHashes()
  },
)

void test('members that were restored with and without the bump reject each other, until all get the same flags', async (t) => {
  const { cluster, etcd, save, restore, restoreWith } = await startCluster(t)
  await etcd.put('a', '1')
  await save()
  await cluster.kill()
  const [odd, ...others] = cluster.members
  const restoreByDefault = (member: ClusterMember) => restoreWith(member)
  await Promise.all([restore(odd!), ...others.map(restoreByDefault)])
  odd!.server.spawn()
  await Promise.all(others.map(({ server }) => server.start()))
  await odd!.server.log.waitFor(/cluster ID mismatch.*restore all members again/, { timeoutMs: 60_000 })
  await odd!.server.kill()
  await restoreByDefault(odd!)
  await odd!.server.start()
  await cluster.settled()
  assert.ok((await cluster.assertEqualHashes()).compactRevision > 1e9)
})
