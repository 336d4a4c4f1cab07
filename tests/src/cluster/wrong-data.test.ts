// A member whose data differs from that of the others stops serving it, and gets the majority's.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  ServerProcess,
  eventually,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
  tier,
} from '@etcd-ts/testkit'
import { assertEqualPairs, openFlags, ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { spoil } from '../common/spoil.ts'
import { runWell } from '../ctl/run-tool.ts'

const { AlarmAction, AlarmType, KVService, MaintenanceService } = etcdserverpb
const WAIT_MS = 120_000

const pair = { key: Buffer.from('key'), value: Buffer.from('right') }

async function alarmed(cluster: ClusterProcess): Promise<bigint[]> {
  const alarms = await eventually('an alarm', WAIT_MS, async () => {
    const { alarms: found } = await cluster.call(MaintenanceService.Alarm, {})
    return found.length > 0 ? found : undefined
  })
  return alarms.map(({ memberID }) => memberID)
}

async function disarm({ endpoint }: ClusterMember): Promise<void> {
  await runWell(ourCtlCommand(), `--endpoints=${endpoint}`, 'alarm', 'disarm')
}

void test('a member with wrong data gets the alarm although it leads, and fetches its state anew', async (t) => {
  const cluster = await ClusterProcess.start(t, { flags: ['--corrupt-check-time=500ms'] })
  await cluster.call(KVService.Put, pair)
  const member = cluster.members[0]!
  await member.stop()
  await spoil(member, 'right', 'wrong')
  await member.start()
  await cluster.moveLeader(member)

  assert.deepEqual(await alarmed(cluster), [member.id])
  await assert.rejects(member.grpc.call(KVService.Put, pair), /corrupt cluster/)

  await disarm(cluster.members[1]!)
  await member.server.log.waitFor(/resynced the database/, { from: 0, timeoutMs: WAIT_MS })
  await cluster.call(KVService.Put, { key: Buffer.from('next'), value: Buffer.from('write') })
  await cluster.assertEqualHashes()
  const { kvs } = await member.grpc.call(KVService.Range, { key: pair.key, serializable: true })
  assert.equal(Buffer.from(kvs[0]!.value).toString(), 'right')
  // The new state survives a restart.
  await member.server.restart()
  await cluster.assertEqualHashes()
})

void test('a compaction makes a diverged member resync without an alarm, and its old data can be restored', async (t) => {
  const cluster = await ClusterProcess.start(t, { flags: ['--compact-hash-check-time=200ms'] })
  const { header } = await cluster.call(KVService.Put, pair)
  await cluster.settled()
  const member = cluster.members[0]!
  await member.stop()
  await spoil(member, 'right', 'wrong')
  await member.start()
  await cluster.call(KVService.Compact, { revision: BigInt(header!.revision), physical: true })

  await member.server.log.waitFor(/resynced the database/, { from: 0, timeoutMs: WAIT_MS })
  await member.grpc.call(KVService.Put, { key: Buffer.from('next') })
  await cluster.assertEqualHashes()
  assert.deepEqual((await cluster.call(MaintenanceService.Alarm, {})).alarms, [])

  const kept = join(member.server.dataDir, 'member', 'snap', 'db.diverged')
  const dataDir = join(makeTempDir(t, 'restore'), 'data')
  await runWell(ourUtlCommand(), 'snapshot', 'restore', kept, '--skip-hash-check', `--data-dir=${dataDir}`)
  const { endpoint } = await ServerProcess.start(t, { dataDir })
  assert.equal(await runWell(ourCtlCommand(), `--endpoints=${endpoint}`, 'get', 'key'), 'key\nwrong\n')
})

void test(
  'beside etcd it fetches its state from another etcd-ts',
  { skip: skipWithoutReal, ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { programs: [ours, real, ours], flags: openFlags })
    await cluster.call(KVService.Put, pair)
    const [member, etcd] = cluster.members as [ClusterMember, ClusterMember]
    await cluster.moveLeader(etcd)
    await member.stop()
    await spoil(member, 'right', 'wrong')
    await member.start()
    const alarm = { memberID: member.id, alarm: AlarmType.CORRUPT }
    await cluster.call(MaintenanceService.Alarm, { action: AlarmAction.ACTIVATE, ...alarm })
    assert.deepEqual(await alarmed(cluster), [member.id])
    await disarm(etcd)
    await member.server.log.waitFor(/resynced the database/, { from: 0, timeoutMs: WAIT_MS })
    await assertEqualPairs(cluster)
  },
)

void test(
  'among members of etcd it stays aside, and says what to do',
  { skip: skipWithoutReal, ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { programs: [ours, real, real], flags: openFlags })
    await cluster.call(KVService.Put, pair)
    const member = cluster.members[0]!
    await member.stop()
    await spoil(member, 'right', 'wrong')
    await member.start()
    const alarm = { memberID: member.id, alarm: AlarmType.CORRUPT }
    await cluster.call(MaintenanceService.Alarm, { action: AlarmAction.ACTIVATE, ...alarm })
    assert.deepEqual(await alarmed(cluster), [member.id])
    await disarm(cluster.members[1]!)
    await member.server.log.waitFor(/only members that run etcd have the correct data/, {
      timeoutMs: WAIT_MS,
    })
    await assert.rejects(member.grpc.call(KVService.Range, { key: pair.key }), /its data differs/)
    await cluster.members[1]!.grpc.call(KVService.Put, { key: Buffer.from('next') })
  },
)
