// `--initial-cluster-state=auto` with real processes. `simulation/auto-simulation.test.ts` has the races.
import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ServerProcess,
  findEtcd,
  makeTempDir,
  ourServer,
  reservePort,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { nameless } from '../common/certificates.ts'
import { SOON_MS, isOurs } from '../common/cluster-faults.ts'
import { MIB, SmallDisk } from '../crash/small-disk.ts'
import {
  AS_ROOT,
  ROOT_PASSWORD,
  assemble,
  checkLoad,
  createServers,
  enableAuth,
  etcdctl,
  list,
  startLoad,
  startWaiting,
  tls,
  wipe,
  withClient,
} from './auto-members.ts'

type Three = [ServerProcess, ServerProcess, ServerProcess]

const PASSWORD_FLAG = `--join-password=${ROOT_PASSWORD}`
const SNAPSHOTS_OFTEN = ['--snapshot-count=50', '--snapshot-catchup-entries=20']
/** Otherwise a change of the membership waits until the members have been connected for five seconds. */
const IMPATIENT = '--strict-reconfig-check=false'
const etcd = findEtcd('3.7')

/** Flips a bit in the first record of a WAL. @returns the segment's name */
function corruptWal(directory: string): string {
  const name = readdirSync(directory).find((each) => each.endsWith('.wal'))!
  const start = readFileSync(join(directory, name)).subarray(0, 64)
  start[40]! ^= 1
  writeFileSync(join(directory, name), start, { flag: 'r+' })
  return name
}

// The members spend most of these tests waiting.
void describe('members with one command line', { concurrency: 2, skip: !isOurs }, () => {
  void test('grow from 1 to 3 to 5, shrink to 3, and lose each volume in turn', tier('long'), async (t) => {
    const servers = await createServers(t, 5, [PASSWORD_FLAG, ...SNAPSHOTS_OFTEN])
    const grow = (size: number): Promise<bigint[]> => {
      list(servers.slice(0, size))
      return assemble(servers.slice(0, size))
    }
    await grow(1)
    await enableAuth(servers[0]!)
    const load = startLoad(t, servers)
    await grow(3)
    const ids = await grow(5)
    for (const server of servers.slice(3)) server.expectExit()
    await etcdctl(servers[4]!, ...AS_ROOT, 'member', 'leave', '--except=m1,m2,m3')
    for (const server of servers.slice(3)) await server.exit()
    for (const i of [0, 1, 2]) {
      await wipe(servers[i]!)
      assert.notEqual((await grow(3))[i], ids[i])
    }
    await checkLoad(load, servers.slice(0, 3))
    assert.ok(servers.every(({ log }) => !log.lines.join().includes(ROOT_PASSWORD)))
  })

  void test(
    "replace a cluster of etcd 3.7, but only with root's password",
    { skip: skipWithout(etcd, 'etcd 3.7'), ...tier('long') },
    async (t) => {
      const servers = (await createServers(t, 3, [IMPATIENT, ...SNAPSHOTS_OFTEN])) as Three
      for (const server of servers) server.program = etcd!.server
      list(servers, 'new')
      await assemble(servers)
      await enableAuth(servers[0])
      const load = startLoad(t, servers)
      list(servers)
      for (const server of servers) {
        await wipe(server)
        server.program = ourServer()
        await startWaiting(server, /permission denied; set --join-user and --join-password/)
        await server.stop()
        server.flags = [...server.flags, PASSWORD_FLAG]
        await assemble(servers)
      }
      await checkLoad(load, servers)
    },
  )

  void test(
    'name the TLS flags if they cannot call the client URLs of etcd',
    { skip: skipWithout(etcd, 'etcd 3.7') },
    async (t) => {
      const m1 = await ServerProcess.start(t, { tls, program: etcd!.server })
      const m2 = await ServerProcess.create(t, {
        name: 'm2',
        tls,
        flags: [`--trusted-ca-file=${nameless.certFile}`],
      })
      list([m1, m2])
      await startWaiting(m2, /check --trusted-ca-file, --client-cert-file with --client-key-file/)
    },
  )

  void test('wait for all before they found a cluster, and keep a lost WAL aside only with a quorum', async (t) => {
    const servers = (await createServers(t, 3, [IMPATIENT])) as Three
    const [m1, m2, m3] = servers
    const probes = `http://127.0.0.1:${await reservePort(t)}`
    const walDir = makeTempDir(t, 'wal')
    m3.flags = [...m3.flags, `--listen-metrics-urls=${probes}`, `--wal-dir=${walDir}`]
    list(servers)
    await startWaiting(m3, /m1 cannot be reached/)
    assert.deepEqual(
      [(await fetch(`${probes}/livez`)).status, (await fetch(`${probes}/readyz`)).status],
      [200, 503],
    )
    const ids = await assemble(servers)

    await Promise.all([m2.kill(), m3.kill()])
    // As left by an identity whose data directory has been replaced since.
    mkdirSync(join(walDir, 'lost-1'))
    const segment = corruptWal(walDir)
    await startWaiting(m3, /etcdutl recover/)
    assert.ok(existsSync(join(walDir, segment)))
    const later = await assemble(servers)
    assert.deepEqual(
      later.map((id) => ids.includes(id)),
      [true, true, false],
    )
    assert.ok(existsSync(join(walDir, 'lost-2', segment)))

    await m1.stop()
    const { flags } = m1
    m1.flags = [...flags, `--wal-dir=${makeTempDir(t, 'wrong')}`]
    m1.spawn()
    m1.expectExit()
    await m1.exit(SOON_MS)
    assert.match(m1.log.lines.join(), /but the WAL is in/)
    m1.flags = flags
    rmSync(join(m1.dataDir, 'member', 'wal'), { recursive: true })
    await assemble(servers)
    assert.ok(existsSync(join(m1.dataDir, 'lost-1', 'member', 'snap', 'db')))
  })

  void test('neither join nor become voters while their disk is full', tier('long'), async (t) => {
    const disk = SmallDisk.mount(t, 'tmpfs', 64 * MIB)
    if (disk === undefined) return
    const m1 = await ServerProcess.start(t, { tls, flags: [IMPATIENT] })
    const m2 = await ServerProcess.create(t, { name: 'm2', tls, dataDir: join(disk.path, 'data') })
    await withClient(m1, async (client) => {
      for (const key of 'abc')
        await client.call(etcdserverpb.KVService.Put, {
          key: Buffer.from(key),
          value: Buffer.alloc(MIB, key),
        })
    })
    list([m1, m2])
    disk.fill(MIB)
    await startWaiting(m2, /the disk is full/)
    assert.ok(!(await etcdctl(m1, 'member', 'list')).includes(m2.peerUrl))

    // More than the reserve of 16 MiB, until the data has arrived.
    await m2.stop()
    disk.free()
    disk.fill(18 * MIB)
    await m2.start()
    await m2.log.waitFor(/waiting to be promoted.*is full/)
    disk.free()
    await assemble([m1, m2])
  })

  void test(
    'stay out after leaving, with or without their data, until they are wanted again',
    tier('long'),
    async (t) => {
      const servers = (await createServers(t, 3, [IMPATIENT])) as Three
      const [m1, m2, m3] = servers
      const exits = async (server: ServerProcess, cause: () => unknown): Promise<void> => {
        const caused = cause()
        server.expectExit()
        await Promise.all([caused, server.exit(SOON_MS)])
      }
      list(servers)
      await assemble(servers)
      await exits(m2, () => exits(m3, () => etcdctl(m1, 'member', 'leave', 'm1,m2,m3', '--except=m1')))
      const report = await etcdctl(m1, 'doctor').catch(({ stdout }: { stdout: string }) => stdout)
      assert.match(report, /Checked 1 member/)
      assert.doesNotMatch(report, /configured for/)
      await exits(m2, () => m2.spawn())
      rmSync(m3.dataDir, { recursive: true })
      await startWaiting(m3, /member leave --undo m3/)

      await etcdctl(m1, 'member', 'leave', '--undo', 'm3')
      await etcdctl(m1, 'member', 'leave', 'm1', '--except=m1,m2')
      const ids = await assemble(servers)
      assert.ok(existsSync(join(m2.dataDir, 'lost-1', 'member', 'snap', 'db')))
      await exits(m2, () => etcdctl(m1, 'member', 'remove', ids[1]!.toString(16)))
    },
  )

  void test('say how to join a cluster that needs no recovery', async (t) => {
    const servers = await createServers(t, 2)
    const [m1, m2] = servers as [ServerProcess, ServerProcess]
    list([m1])
    const [id] = await assemble([m1])
    const moveTo = (url: string) => etcdctl(m1, 'member', 'update', id!.toString(16), `--peer-urls=${url}`)
    list(servers)
    await moveTo(m1.peerUrl.replace('https:', 'http:'))
    await startWaiting(m2, /etcdctl member update/)
    await m2.kill()
    await moveTo(m1.peerUrl)
    await etcdctl(m1, 'member', 'add', m2.name, `--peer-urls=${m2.peerUrl}`)
    await startWaiting(m2, /--initial-cluster-state=existing/)
    await m2.kill()
    m2.cluster = { ...m2.cluster!, state: 'existing' }
    await assemble(servers)
  })

  void test('reject a cluster with another token, and a copied data directory', async (t) => {
    const [m1, m2] = (await createServers(t, 2, ['--initial-cluster-token=one'])) as Three
    list([m1])
    await assemble([m1])
    list([m1, m2])
    m2.flags = [...m2.flags, '--initial-cluster-token=other']
    await startWaiting(m2, /with another --initial-cluster-token/)

    await m1.stop()
    const copies = (await createServers(t, 2)) as Three
    list(copies)
    cpSync(m1.dataDir, copies[0].dataDir, { recursive: true })
    copies[0].spawn()
    copies[0].expectExit()
    await copies[0].exit(SOON_MS)
    assert.match(copies[0].log.lines.join(), /the flags contradict the data directory/)
  })

  void test('found a cluster at an address that another cluster keeps dialling', tier('long'), async (t) => {
    const [m1, m2] = (await createServers(t, 2)) as Three
    list([m1, m2])
    await assemble([m1, m2])
    await wipe(m2)
    list([m2])
    m2.flags = [...m2.flags, '--initial-cluster-token=other']
    await assemble([m2])
  })

  void test('found no second cluster with a list from before the cluster grew', tier('long'), async (t) => {
    const servers = (await createServers(t, 3, [IMPATIENT])) as Three
    const [m1] = servers
    list(servers)
    await assemble(servers)
    await wipe(m1)
    list([m1])
    await startWaiting(m1, /a cluster exists/)
    await m1.stop(SOON_MS)
    assert.ok(!existsSync(join(m1.dataDir, 'member', 'wal')))
  })
})
