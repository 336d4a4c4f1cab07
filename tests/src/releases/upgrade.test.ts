// @tier long
// The rolling upgrade and the rollback of docs/operations/upgrading.md, from the build that ETCD_TS_PREVIOUS names.
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type ServerProgram,
  ServerProcess,
  WriteLoad,
} from '@etcd-ts/testkit'
import { ours, previous } from '../common/mixed-programs.ts'

const skip = previous === undefined && 'ETCD_TS_PREVIOUS is not set'
/** A short log, so that a member needs a snapshot after it has missed `WRITES_PER_STEP` writes. */
const flags = ['--snapshot-count=100', '--snapshot-catchup-entries=20']
const WRITES_PER_STEP = 200

void test(
  'three members are upgraded and rolled back one at a time, and lose no acknowledged write',
  { skip },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { program: previous!, flags })
    const load = WriteLoad.start(t, { endpoints: () => cluster.endpoints })
    const restart = async (member: ClusterMember, program: ServerProgram, leader: ClusterMember) => {
      await cluster.moveLeader(leader)
      await load.progress(WRITES_PER_STEP)
      await member.stop()
      await load.progress(WRITES_PER_STEP)
      member.server.program = program
      await member.start()
    }
    const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
    // Each release sends a snapshot to the other.
    await restart(first, ours, third)
    await first.receivedSnapshot()
    await restart(second, previous!, first)
    await second.receivedSnapshot()
    await restart(second, ours, third)
    // The last one is stopped while it leads.
    await restart(third, ours, third)
    await load.progress(WRITES_PER_STEP)

    // Back again, starting with a database that this release has rebuilt.
    await first.grpc.call(etcdserverpb.MaintenanceService.Defragment, {})
    await restart(first, previous!, third)
    await restart(second, previous!, first)
    await restart(third, previous!, third)
    await load.progress(WRITES_PER_STEP)
    await load.stop()
    await cluster.assertEqualHashes()
    for (const { endpoint } of cluster.members) await load.check(endpoint)
  },
)

void test('each release stays out of a data directory that the other one uses', { skip }, async (t) => {
  for (const [holder, other] of [
    [ours, previous!],
    [previous!, ours],
  ] as const) {
    const { dataDir } = await ServerProcess.start(t, { program: holder })
    const second = await ServerProcess.create(t, { program: other, dataDir })
    second.spawn()
    await second.log.waitFor(/in use by process \d+/, { timeoutMs: 60_000 })
  }
})
