// What the operator and the clients see when one value in a member's database is corrupt.
import assert from 'node:assert/strict'
import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type Scope,
  type ServerProgram,
  eventually,
  findEtcd,
  ourServer,
  ourUtlCommand,
  skipWithout,
  tier,
  ourCtlCommand,
} from '@etcd-ts/testkit'
import { SOON_MS, refusal } from '../common/cluster-faults.ts'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { runTool, runWell } from '../ctl/run-tool.ts'
import { assertRepaired, corrupt, databaseOf, fill, key, other } from './corrupt-value.ts'

const { KVService, MaintenanceService } = etcdserverpb
const DATA_LOSS = 15

void suite('a corrupt value', { skip: skipUnlessOurs }, () => {
  void test('on the leader is Unavailable, and is repaired without a new process', async (t) => {
    const cluster = await ClusterProcess.start(t)
    const revision = await fill(cluster)
    const leader = await cluster.leader()
    await corrupt(databaseOf(leader))
    const error = await refusal(leader, KVService.Range, { key, revision })
    assert.deepEqual([error.code, error.text], [14, 'etcdserver: the database of this member is corrupt'])
    await assertRepaired(cluster, leader, revision)
    assert.match(leader.server.log.find(/the database is corrupt/)!, /revision \d+ of the key \\"precious\\"/)
    const { log } = cluster.members.find(({ server }) => server.log.find(/sending database snapshot/))!.server
    for (const line of [/sending database snapshot/, /sent database snapshot/])
      assert.match(await log.waitFor(line), /"bytes":[1-9]\d*,"format":"rows"/)
  })

  void test('is found by the scrub, and repaired without a stop if the quorum needs the member', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 2, flags: ['--scrub-interval=200ms'] })
    const revision = await fill(cluster)
    const member = cluster.members[0]!
    await corrupt(databaseOf(member))
    await member.server.log.waitFor(/repaired the database/, { timeoutMs: SOON_MS })
    await assertRepaired(cluster, member, revision)
    assert.equal(member.server.log.find(/restarting local member/), undefined)
  })

  void test('that a compaction keeps unread is still found by HashKV, and repaired', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 2 })
    const member = cluster.members[0]!
    const text = Buffer.from('the start of a long value')
    const long = { key: Buffer.from('long'), value: Buffer.concat([text], 9000) }
    await cluster.call(KVService.Put, long)
    const revision = await fill(cluster)
    await member.grpc.call(KVService.Compact, { revision, physical: true })
    await corrupt(databaseOf(member), text)
    await member.grpc.call(KVService.Compact, { revision: revision + 1n, physical: true })
    assert.equal(member.server.log.find(/the database is corrupt/), undefined)
    const error = await refusal(member, MaintenanceService.HashKV, {})
    assert.equal(error.text, 'etcdserver: the database of this member is corrupt')
    await member.server.log.waitFor(/repaired the database/, { timeoutMs: SOON_MS })
    assert.deepEqual(Buffer.from((await member.grpc.call(KVService.Range, long)).kvs[0]!.value), long.value)
    await cluster.assertEqualHashes()
  })

  void test('is only reported with --auto-repair=false, and repaired after a restart without it', async (t) => {
    const cluster = await ClusterProcess.start(t, { flags: ['--auto-repair=false'] })
    const revision = await fill(cluster)
    const member = await cluster.leader()
    const { server } = member
    await corrupt(databaseOf(member))
    assert.equal((await refusal(member, KVService.Range, { key, revision })).code, 14)
    await server.log.waitFor(/not repairing the database/, { timeoutMs: SOON_MS })
    await member.grpc.call(KVService.Range, { key: other })
    assert.match((await member.status()).errors.join(), /database of this member is corrupt/)
    const { stdout } = await runTool(
      ourCtlCommand(),
      `--endpoints=${member.endpoint}`,
      '--command-timeout=60s',
      'doctor',
    )
    assert.match(stdout, new RegExp(`CRITICAL: ${member.name} has a corrupt row`))
    await member.stop()
    server.spawn()
    assert.equal((await server.exit()).code, 1)
    assert.match(server.log.tail(3), /not repairing the database/)
    server.flags = server.flags.filter((flag) => flag !== '--auto-repair=false')
    await member.start()
    await assertRepaired(cluster, member, revision)
  })

  void test('waits for a peer, and passes liveness probes meanwhile', tier('long'), async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 2, flags: ['--snapshot-count=2'] })
    const revision = await fill(cluster)
    const [member, peer] = [cluster.members[0]!, cluster.members[1]!]
    await member.server.log.waitFor(/saved snapshot/, { timeoutMs: SOON_MS })
    await cluster.kill()
    rmSync(databaseOf(member))
    member.server.spawn()
    await member.server.log.waitFor(/repairing the database/, { timeoutMs: SOON_MS })
    assert.equal((await fetch(`${member.server.clientUrl}/livez`)).status, 200)
    assert.equal((await fetch(`${member.server.clientUrl}/readyz`)).status, 503)
    assert.equal((await refusal(member, KVService.Range, { key })).code, 14)
    await peer.start()
    await assertRepaired(cluster, member, revision)
  })

  void test('on every member, in another row, stops no quorum and is repaired', tier('long'), async (t) => {
    const cluster = await ClusterProcess.start(t)
    const values = cluster.members.map(({ name }) => Buffer.from(`superseded on ${name}`))
    for (const value of values) await cluster.call(KVService.Put, { key, value })
    await fill(cluster)
    const read = (member: ClusterMember, i: number) =>
      member.grpc.call(KVService.Range, { key, revision: BigInt(2 + i) })
    const assertWhole = async (): Promise<void> => {
      for (const [i, member] of cluster.members.entries())
        assert.deepEqual(
          Buffer.from((await eventually('the value', SOON_MS, () => read(member, i))).kvs[0]!.value),
          values[i],
        )
      await cluster.assertEqualHashes()
    }
    for (const [i, member] of cluster.members.entries()) await corrupt(databaseOf(member), values[i])
    await Promise.all(cluster.members.map((member, i) => assert.rejects(read(member, i), { code: 14 })))
    await assertWhole()
    const steps = cluster.members
      .flatMap(({ server }) =>
        server.log.lines.filter((line) => /"msg":"(repairing the database|restarting local)/.test(line)),
      )
      .map((line) => JSON.parse(line) as { ts: string; msg: string })
      .sort((a, b) => a.ts.localeCompare(b.ts))
    assert.match(steps.map(({ msg }) => msg.split(' ')[0]).join(), /^(repairing,restarting,?)+$/)

    await Promise.all(cluster.members.map((member) => member.stop()))
    for (const [i, member] of cluster.members.entries()) await corrupt(databaseOf(member), values[i])
    await cluster.start()
    await assertWhole()
  })

  for (const [release, isLogShort] of [
    ['3.7', true],
    ['3.4', false],
  ] as const) {
    const etcd = findEtcd(release)?.server
    const skip = skipWithout(etcd, `etcd ${release}`)
    void test(
      `is repaired beside etcd ${release} with ${isLogShort ? 'a short' : 'its whole'} log`,
      { skip, ...tier('long', release === '3.4') },
      (t) => repairBesideEtcd(t, etcd!, isLogShort),
    )
  }

  void test('on a single member is named, while the other keys are served', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1 })
    const revision = await fill(cluster)
    const member = cluster.members[0]!
    const { server, grpc } = member
    await corrupt(databaseOf(member))
    assert.equal((await refusal(member, KVService.Range, { key, revision })).code, DATA_LOSS)
    assert.equal((await grpc.call(KVService.Range, { key: other })).count, 1)
    assert.match(await server.log.waitFor(/the database is corrupt/), /precious.*restore a backup/)
    await eventually(
      'the alarm',
      SOON_MS,
      async () => (await grpc.call(MaintenanceService.Alarm, {})).alarms[0],
    )
    assert.equal((await refusal(member, KVService.Put, { key })).code, DATA_LOSS)
    const ended = await grpc.stream(MaintenanceService.Snapshot.path, new Uint8Array(), SOON_MS)
    assert.deepEqual(ended, { code: DATA_LOSS, messages: [] })
    assert.equal((await refusal(member, MaintenanceService.Defragment, {})).code, DATA_LOSS)
    await member.stop()

    const checked = await runTool(ourUtlCommand(), 'check', 'data', `--data-dir=${server.dataDir}`)
    assert.equal(checked.code, 1)
    assert.match(checked.stdout, /page \d+, at offset \d+, has a row .*: revision \d+ of the key "precious"/)
    const before = readFileSync(databaseOf(member))
    server.spawn()
    assert.equal((await server.exit()).code, 1)
    assert.match(server.log.tail(1), /precious.*"advice"/)
    assert.deepEqual(readFileSync(databaseOf(member)), before)

    const discard = ['defrag', `--data-dir=${server.dataDir}`, '--discard-corrupt-revisions']
    assert.match(await runWell(ourUtlCommand(), ...discard), /^discarded: .*"precious"\n$/)
    await member.start()
    assert.equal((await cluster.call(KVService.Range, { key, revision })).count, 0)
    assert.equal((await cluster.call(KVService.Range, { key: other })).count, 1)
  })

  void test('is not reported for an empty last WAL file', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1 })
    await fill(cluster)
    const member = cluster.members[0]!
    await member.stop()
    const { dataDir } = member.server
    writeFileSync(join(dataDir, 'member', 'wal', '0000000000000001-0000000000000100.wal'), '')
    await runWell(ourUtlCommand(), 'check', 'data', `--data-dir=${dataDir}`)
  })

  void test('in the WAL is found by the scrub and by etcdutl', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1, flags: ['--scrub-interval=200ms'] })
    await fill(cluster)
    const member = cluster.members[0]!
    const wal = join(member.server.dataDir, 'member', 'wal')
    await corrupt(
      join(
        wal,
        readdirSync(wal).find((name) => name.endsWith('.wal'))!,
      ),
    )
    assert.match(await member.server.log.waitFor(/the WAL is corrupt/, { timeoutMs: SOON_MS }), /\.wal/)
    await member.stop()
    const checked = await runTool(ourUtlCommand(), 'check', 'data', `--data-dir=${member.server.dataDir}`)
    assert.deepEqual([checked.code, /\.wal/.test(checked.stdout)], [1, true])
  })
})

async function repairBesideEtcd(scope: Scope, etcd: ServerProgram, isLogShort: boolean): Promise<void> {
  const short = ['--snapshot-count=5', '--snapshot-catchup-entries=2']
  const flags = (program: ServerProgram): string[] =>
    program === etcd ? ['--pre-vote=true', ...(isLogShort ? short : [])] : ['--snapshot-count=5']
  const cluster = await ClusterProcess.start(scope, { programs: [ourServer(), etcd, etcd], flags })
  const revision = await fill(cluster)
  // etcd truncates its log every hundred entries.
  for (let i = 0; i < 120; i++) await cluster.call(KVService.Put, { key: other })
  await cluster.settled()
  const member = cluster.members[0]!
  await member.stop()
  await corrupt(databaseOf(member))
  await member.start(SOON_MS)
  assert.equal(member.server.log.find(/"repaired the database","snapshot-index":0/) === undefined, isLogShort)
  await assertRepaired(cluster, member, revision)
}
