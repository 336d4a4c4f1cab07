// Repairs among peers that cannot or must not help, and beside flags, probes and signals.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { connect } from 'node:http2'
import { join } from 'node:path'
import { type TestContext, suite, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  eventually,
  findEtcd,
  ourServer,
  reservePort,
  type ServerProgram,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import { SOON_MS, refusal } from '../common/cluster-faults.ts'
import { SmallDisk } from '../crash/small-disk.ts'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { assertRepaired, corrupt, databaseOf, fill, key, other } from './corrupt-value.ts'

const { KVService, LeaseService, MaintenanceService, AlarmAction, AlarmType } = etcdserverpb
const long = tier('long')
const etcd = findEtcd('3.7')

const logged = ({ server }: ClusterMember, pattern: RegExp): Promise<string> =>
  server.log.waitFor(pattern, { timeoutMs: SOON_MS })

/** Members ask their peers in this order. */
const byId = ({ members }: ClusterProcess): ClusterMember[] => members.toSorted((a, b) => Number(a.id - b.id))

/** Starts a stopped member with a corrupt database, and waits until it turns to its peers. */
async function startCorrupt(member: ClusterMember): Promise<void> {
  await corrupt(databaseOf(member))
  member.server.spawn()
  await logged(member, /repairing the database/)
}

async function onSmallDisk(t: TestContext, peer: ServerProgram) {
  // Tight even while it is empty: a member would notice a later change only at its next check of the space.
  const disk = SmallDisk.mount(t, 'tmpfs', 128 * 1024 * 1024)
  if (disk === undefined) return undefined
  const cluster = await ClusterProcess.create(t, { programs: [ourServer(), peer, peer] })
  const member = cluster.members[0]!
  rmSync(member.server.dataDir, { recursive: true, force: true })
  symlinkSync(disk.path, member.server.dataDir)
  await cluster.start()
  return { cluster, member, disk }
}

void suite('a repair', { skip: skipUnlessOurs }, () => {
  void test('does not apply --force-new-cluster again', async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1, flags: ['--force-new-cluster'] })
    const member = cluster.members[0]!
    await cluster.join({ flags: [] })
    const revision = await fill(cluster)
    await corrupt(databaseOf(member))
    await refusal(member, KVService.Range, { key, revision })
    await logged(member, /repaired the database/)
    await assertRepaired(cluster, member, revision)
    assert.equal((await cluster.memberList()).length, 2)
  })

  void test(
    'beside etcd needs no room for a copy, and no whole WAL, if the leader has its first entry',
    { skip: skipWithout(etcd, 'etcd 3.7'), ...long },
    async (t) => {
      const started = await onSmallDisk(t, etcd!.server)
      if (started === undefined) return
      const { cluster, member } = started
      // A tight disk has small segments, and keeps only the last.
      for (let i = 0; i < 32; i++)
        await cluster.call(KVService.Put, { key: other, value: Buffer.alloc(500_000) })
      const isPurged = () =>
        readdirSync(join(member.server.dataDir, 'member', 'wal')).every(
          (name) => !name.startsWith('0'.repeat(16)),
        )
      await eventually('a purge', SOON_MS, () => Promise.resolve(isPurged() || undefined))
      const revision = await fill(cluster)
      await member.stop()
      await startCorrupt(member)
      await logged(member, /"repaired the database","snapshot-index":0/)
      await assertRepaired(cluster, member, revision)
      await member.kill()
      await member.start(SOON_MS)
      await cluster.assertEqualHashes()
    },
  )

  void test('says that it waits for disk space', async (t) => {
    const started = await onSmallDisk(t, ourServer())
    if (started === undefined) return
    const { cluster, member, disk } = started
    const revision = await fill(cluster)
    await member.stop()
    disk.fill(256 * 1024)
    await startCorrupt(member)
    assert.match(
      await logged(member, /"waiting for (disk|a snapshot)/),
      /disk space.*free space for another copy/,
    )
    assert.match(await (await fetch(`${member.server.clientUrl}/readyz`)).text(), /repairing .* disk space/)
    disk.free()
    await assertRepaired(cluster, member, revision)
  })

  void test('does not wait for a paused peer', async (t) => {
    const cluster = await ClusterProcess.start(t)
    const revision = await fill(cluster)
    const [paused, , member] = byId(cluster) as [ClusterMember, ClusterMember, ClusterMember]
    await member.stop()
    paused.pause()
    await startCorrupt(member)
    await logged(member, /repaired the database/)
    await assertRepaired(cluster, member, revision)
  })

  void test('of a running member gives up a peer that pauses during the transfer', long, async (t) => {
    const cluster = await ClusterProcess.start(t)
    const [member, paused, absent] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
    for (let i = 0; i < 16; i++)
      await cluster.call(KVService.Put, { key: other, value: Buffer.alloc(1_000_000) })
    const revision = await fill(cluster)
    await cluster.moveLeader(paused)
    await absent.stop()
    await corrupt(databaseOf(member))
    const receiving = logged(member, /receiving database snapshot/).then(() => paused.pause())
    await refusal(member, KVService.Range, { key, revision })
    await receiving
    await absent.start(SOON_MS)
    await eventually('a write', SOON_MS, () => member.grpc.call(KVService.Put, { key: other }))
  })

  void test('follows a leader that its WAL does not know', long, async (t) => {
    const cluster = await ClusterProcess.start(t, { flags: ['--strict-reconfig-check=false'] })
    const revision = await fill(cluster)
    const [member, ...known] = cluster.members as [ClusterMember, ...ClusterMember[]]
    await member.stop()
    await cluster.join()
    await cluster.moveLeader(await cluster.join())
    for (const peer of known) await cluster.remove(peer)
    await startCorrupt(member)
    await logged(member, /repaired the database/)
    await assertRepaired(cluster, member, revision)
  })

  void test('of the only voter copies a learner, and leases still expire', long, async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1 })
    const member = cluster.members[0]!
    const revision = await fill(cluster)
    await cluster.join({ learner: true })
    await corrupt(databaseOf(member))
    await refusal(member, KVService.Range, { key, revision })
    await logged(member, /repaired the database/)
    assert.equal((await member.grpc.call(KVService.Range, { key, revision })).count, 1)
    await member.grpc.call(LeaseService.LeaseGrant, { TTL: 1n })
    await eventually(
      'the expiry',
      SOON_MS,
      async () => (await member.grpc.call(LeaseService.LeaseLeases, {})).leases.length === 0 || undefined,
    )
  })

  void test('does not copy a member that has the CORRUPT alarm', async (t) => {
    const cluster = await ClusterProcess.start(t)
    await fill(cluster)
    const [diverged, good, member] = byId(cluster) as [ClusterMember, ClusterMember, ClusterMember]
    const alarm = { action: AlarmAction.ACTIVATE, memberID: diverged.id, alarm: AlarmType.CORRUPT }
    await diverged.grpc.call(MaintenanceService.Alarm, alarm)
    await member.stop()
    await startCorrupt(member)
    assert.match(await logged(member, /received and saved database snapshot/), new RegExp(good.idHex))
  })

  void test('rejects a removed member, which may be of another history', async (t) => {
    const cluster = await ClusterProcess.start(t)
    const [removed, peer, member] = byId(cluster) as [ClusterMember, ClusterMember, ClusterMember]
    await removed.stop()
    await cluster.remove(removed)
    await fill(cluster)
    await Promise.all([peer.stop(), member.stop()])
    await startCorrupt(member)
    removed.server.spawn()
    assert.equal((await removed.server.exit(SOON_MS)).code, 0)
  })

  void test('ends with exit code 0 if the member has been removed', long, async (t) => {
    const cluster = await ClusterProcess.start(t)
    await fill(cluster)
    const member = cluster.members[0]!
    await member.stop()
    await cluster.remove(member)
    await startCorrupt(member)
    assert.equal((await member.server.exit(SOON_MS)).code, 0)
  })

  void test('says so if the peers are corrupt too', long, async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 2 })
    await fill(cluster)
    const [member, peer] = [cluster.members[0]!, cluster.members[1]!]
    await Promise.all([peer.stop(), member.stop()])
    await startCorrupt(peer)
    await startCorrupt(member)
    await logged(member, /waiting for a snapshot.*is repairing its database/)
  })

  void test('does not stop a member whose only peer is a learner that never started', long, async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1 })
    const member = cluster.members[0]!
    await cluster.announce({ learner: true })
    const revision = await fill(cluster)
    await corrupt(databaseOf(member))
    await refusal(member, KVService.Range, { key, revision })
    assert.match(await logged(member, /the database is corrupt/), /restore a backup/)
    assert.equal((await member.grpc.call(KVService.Range, { key: other })).count, 1)
    await member.stop()
    member.server.spawn()
    assert.equal((await member.server.exit(SOON_MS)).code, 1)
  })

  void test('passes probes over HTTP/2, and handles signals', long, async (t) => {
    const tls = { ...localhost, caFile: localhost.certFile }
    const cluster = await ClusterProcess.start(t, { size: 2, tls })
    await fill(cluster)
    await Promise.all(cluster.members.map((each) => each.stop()))
    const member = cluster.members[0]!
    const url = `https://127.0.0.1:${await reservePort(t)}`
    member.server.flags = [`--listen-metrics-urls=${url}`]
    await startCorrupt(member)
    const cert = readFileSync(tls.certFile)
    const status = await eventually('a response', SOON_MS, async () => {
      const session = connect(url, { ca: cert, cert, key: readFileSync(tls.keyFile) }).on('error', () => {})
      try {
        const [headers] = (await once(session.request({ ':path': '/livez' }), 'response')) as [
          Record<string, number>,
        ]
        return headers[':status']
      } finally {
        session.destroy()
      }
    })
    assert.equal(status, 200)
    member.server.signal('SIGHUP')
    await logged(member, /checking the TLS files/)
    assert.equal((await member.stop()).signal, 'SIGTERM')
    assert.match(member.server.linesOfThisRun().join('\n'), /received signal; shutting down/)
  })
})
