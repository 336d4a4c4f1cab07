// @tier long
// A compaction derives its hash from what a member remembers of its long values. Whatever happens to the member, that must equal etcd's.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type Scope,
  SeededRandom,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  seeds,
  underSeed,
} from '@etcd-ts/testkit'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'
import { runWell } from '../ctl/run-tool.ts'

const { KVService, MaintenanceService } = etcdserverpb
const KEYS = 60
const VALUE_LENGTHS = [0, 100, 1990, 2100, 4068, 16_000, 16_000]
/** A member that misses a round of writes needs a snapshot. */
const FLAGS = ['--snapshot-count=5', '--snapshot-catchup-entries=5']
const OPTIONS = { programs: [ourServer(), oracle, ourServer()], flags: FLAGS }

async function write({ grpc }: ClusterMember, random: SeededRandom): Promise<void> {
  const keyOf = (i: number): Buffer => Buffer.from(`key ${String(i).padStart(2, '0')}`)
  const put = (i: number) => ({ key: keyOf(i), value: random.bytes(random.pick(VALUE_LENGTHS)) })
  for (let n = 0; n < 25; n++) {
    const i = random.below(KEYS)
    if (random.chance(0.1))
      await grpc.call(KVService.DeleteRange, { key: keyOf(i), rangeEnd: keyOf(i + 1 + random.below(3)) })
    else {
      const success = Array.from({ length: 1 + random.below(3) }, (_, j) => ({
        request: { case: 'requestPut' as const, value: etcdserverpb.PutRequest.create(put(i + j)) },
      }))
      await grpc.call(KVService.Txn, { success })
    }
  }
}

/** Compacts at one of the latest revisions, and compares the hash of that compaction and of the history. */
async function compactAndCompare(cluster: ClusterProcess, random: SeededRandom): Promise<void> {
  const etcd = cluster.members[1]!
  await write(etcd, random)
  await cluster.settled()
  const revision = (await etcd.status()).header!.revision - random.below(10)
  await etcd.grpc.call(KVService.Compact, { revision: BigInt(revision), physical: true })
  await cluster.settled()
  for (const { server } of cluster.members)
    await server.log.waitFor(new RegExp(`finished scheduled compaction.*"compact-revision":${revision}\\b`))
  const { compactRevision } = await cluster.assertEqualHashes(revision)
  assert.ok(compactRevision < revision, 'that is the hash of the compaction')
  await cluster.assertEqualHashes()
}

async function restore(scope: Scope, source: ClusterProcess): Promise<ClusterProcess> {
  const snapshot = join(makeTempDir(scope, 'snapshot'), 'snap.db')
  await runWell(ourCtlCommand(), `--endpoints=${source.members[0]!.endpoint}`, 'snapshot', 'save', snapshot)
  await source.kill()
  const cluster = await ClusterProcess.create(scope, OPTIONS)
  const urls = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
  const common = [`--initial-cluster=${urls}`, `--initial-cluster-token=${cluster.token}`]
  for (const { name, peerUrl, server } of cluster.members) {
    const own = [`--name=${name}`, `--initial-advertise-peer-urls=${peerUrl}`, `--data-dir=${server.dataDir}`]
    await runWell(ourUtlCommand(), 'snapshot', 'restore', '--bump-revision=0', snapshot, ...own, ...common)
  }
  await cluster.start()
  return cluster
}

for (const seed of seeds({ ci: 1, local: 1, long: 3 })) {
  const title = `hashes equal etcd's through restarts, snapshots, defragmentations and restores, seed ${seed}`
  void test(title, { skip: skipWithoutOracle }, (t) =>
    underSeed(seed, async () => {
      const random = new SeededRandom(seed)
      let cluster = await ClusterProcess.start(t, OPTIONS)
      /** Calls `meanwhile` while a member of ours is down. */
      const restart = async (meanwhile?: () => Promise<void>): Promise<ClusterMember> => {
        const member = cluster.members[random.pick([0, 2])]!
        await cluster.moveLeader(cluster.members[1]!)
        await (random.chance(0.5) ? member.kill() : member.stop())
        await meanwhile?.()
        await member.start()
        return member
      }
      const events: (() => Promise<unknown>)[] = [
        () => restart(),
        async () => (await restart(() => write(cluster.members[1]!, random))).receivedSnapshot(),
        () => cluster.members[0]!.grpc.call(MaintenanceService.Defragment, {}),
        async () => (cluster = await restore(t, cluster)),
      ]
      for (;;) {
        await compactAndCompare(cluster, random)
        await compactAndCompare(cluster, random)
        if (events.length === 0) break
        await write(cluster.members[1]!, random)
        await events.splice(random.below(events.length), 1)[0]!()
      }
    }),
  )
}
