// `--restore-from` and `--require-auth` with real processes.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  watch,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { promisify } from 'node:util'
import { etcdserverpb, hexId } from '@etcd-ts/api'
import { dataPaths, findV2Content, readLog } from '@etcd-ts/data-dir'
import { systemDisk } from '@etcd-ts/platform'
import { ServerProcess, eventually, makeTempDir, ourUtlCommand, tier } from '@etcd-ts/testkit'
import { SOON_MS, isOurs } from '../common/cluster-faults.ts'
import { spoil } from '../common/spoil.ts'
import {
  AS_ROOT,
  ROOT_PASSWORD,
  asRoot,
  assemble,
  createServers,
  etcdctl,
  list,
  startWaiting,
  wipe,
  withClient,
} from './auto-members.ts'

const { AlarmAction, AlarmType, AuthService, KVService, MaintenanceService } = etcdserverpb
const COMMON = ['--bcrypt-cost=4', `--join-password=${ROOT_PASSWORD}`, '--strict-reconfig-check=false']
const key = Buffer.from('key')

const put = (server: ServerProcess, value: string) =>
  asRoot(server, (client) => client.call(KVService.Put, { key, value: Buffer.from(value) }))
const getAnonymously = (server: ServerProcess) =>
  withClient(server, (client) => client.call(KVService.Range, { key }))

async function read(server: ServerProcess): Promise<{ value: string; cluster: string }> {
  const { header, kvs } = await asRoot(server, (client) => client.call(KVService.Range, { key }))
  return { value: Buffer.from(kvs[0]!.value).toString(), cluster: hexId(header!.clusterId) }
}

async function etcdutl(...words: readonly string[]): Promise<void> {
  const [program, ...args] = [...ourUtlCommand(), ...words]
  await promisify(execFile)(program!, args)
}

async function stopAndSet(servers: readonly ServerProcess[], ...flags: string[]): Promise<void> {
  for (const server of servers) {
    if (server.running) await server.kill()
    server.flags = [...COMMON, '--require-auth', ...flags]
  }
}

void describe('members that restore themselves', { concurrency: 2, skip: !isOurs }, () => {
  void test('restore once, with a new ID, with authentication and without NOSPACE', async (t) => {
    const directory = makeTempDir(t, 'restore')
    const [file, wal] = [join(directory, 'backup.db'), join(directory, 'wal')]
    const servers = await createServers(t, 1, [`--wal-dir=${wal}`])
    const server = servers[0]!
    list(servers, 'new')
    await assemble(servers)
    const { header } = await withClient(server, async (client) => {
      await client.call(KVService.Put, { key, value: Buffer.from('saved') })
      return client.call(MaintenanceService.Alarm, {
        action: AlarmAction.ACTIVATE,
        alarm: AlarmType.NOSPACE,
        memberID: 1n,
      })
    })
    await etcdctl(server, 'snapshot', 'save', file)
    const old = hexId(header!.clusterId)
    list(servers)
    await stopAndSet(servers, `--wal-dir=${wal}`, `--restore-from=${file}`, `--replace-cluster=${old}`)
    await server.start(SOON_MS)
    await assert.rejects(getAnonymously(server), /permission denied/)
    await assert.rejects(
      asRoot(server, (client) => client.call(AuthService.AuthDisable, {})),
      /--require-auth/,
    )
    const { value, cluster } = await read(server)
    assert.equal(value, 'saved')
    assert.notEqual(cluster, old)
    assert.ok(existsSync(join(server.dataDir, 'lost-1/member/snap/db')))
    await put(server, 'later')
    await server.kill()
    // As after a crash between moving the database and the WAL into place.
    mkdirSync(join(server.dataDir, 'member/restored/member'), { recursive: true })
    renameSync(wal, join(server.dataDir, 'member/restored/member/wal'))
    await server.start(SOON_MS)
    assert.deepEqual(await read(server), { value: 'later', cluster })
    await wipe(server)
    rmSync(wal, { recursive: true })
    await startWaiting(server, /no member has data of the cluster/)
  })

  void test('log the ID of the cluster to replace, even if their data is corrupt', async (t) => {
    const servers = await createServers(t, 1)
    const server = servers[0]!
    const file = join(makeTempDir(t, 'restore'), 'backup.db')
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    await put(server, 'saved')
    await etcdctl(server, ...AS_ROOT, 'snapshot', 'save', file)
    for (const corrupt of ['member/snap/db', 'member/wal/0000000000000000-0000000000000000.wal']) {
      await put(server, 'intact')
      await put(server, 'later')
      await server.stop()
      await stopAndSet(servers)
      const path = join(server.dataDir, corrupt)
      const bytes = readFileSync(path)
      if (corrupt.endsWith('.wal')) bytes.write('broken', bytes.indexOf('intact'))
      else bytes.fill(0)
      writeFileSync(path, bytes)
      const from = server.log.lines.length
      server.spawn()
      server.expectExit()
      await server.exit(SOON_MS)
      const id = /"cluster-id":"(\w+)"/.exec(server.log.lines.slice(from).join())?.[1]
      assert.ok(id, `no cluster ID in the log with a corrupt ${corrupt}`)
      await stopAndSet(servers, `--restore-from=${file}`, `--replace-cluster=${id}`)
      await assemble(servers)
      assert.equal((await read(server)).value, 'saved')
    }
  })

  void test('restore a snapshot although a member has lost its .snap files', tier('long'), async (t) => {
    const servers = await createServers(t, 2)
    const [m1, m2] = servers as [ServerProcess, ServerProcess]
    const file = join(makeTempDir(t, 'restore'), 'backup.db')
    list([m1])
    await stopAndSet(servers, '--snapshot-count=2', '--snapshot-catchup-entries=1')
    await assemble([m1])
    for (let i = 0; i < 3; i++) await put(m1, 'saved')
    await etcdctl(m1, ...AS_ROOT, 'snapshot', 'save', file)
    list(servers)
    await assemble(servers)
    await put(m2, 'later')
    await stopAndSet(servers, `--restore-from=${file}`, `--replace-cluster=${(await read(m1)).cluster}`)
    const directory = join(m2.dataDir, 'member/snap')
    for (const name of readdirSync(directory)) if (name.endsWith('.snap')) rmSync(join(directory, name))
    assert.throws(() => readLog(systemDisk, dataPaths(m2.dataDir)), /snap is missing/)
    await assemble(servers)
    assert.equal((await read(m2)).value, 'saved')
  })

  void test('skip revisions in each restore, but not ever more', tier('long'), async (t) => {
    const servers = await createServers(t, 1)
    const server = servers[0]!
    const file = join(makeTempDir(t, 'restore'), 'backup.db')
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    for (let round = 0; round < 2; round++) {
      const { revision, clusterId } = (await put(server, 'saved')).header!
      await etcdctl(server, ...AS_ROOT, 'snapshot', 'save', file)
      await stopAndSet(servers, `--restore-from=${file}`, `--replace-cluster=${hexId(clusterId)}`)
      await assemble(servers)
      const skipped = (await put(server, 'later')).header!.revision - revision
      // The second restore follows the clock too, instead of running ahead of it.
      assert.ok(
        round === 0 ? skipped > 1e9 && skipped <= 9e13 : skipped > 1000 && skipped < 1e9,
        String(skipped),
      )
    }
  })

  void test('recover from the most up-to-date member, once all have stopped', tier('long'), async (t) => {
    const servers = await createServers(t, 3)
    const [stale, lost, newest] = servers as [ServerProcess, ServerProcess, ServerProcess]
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    await put(stale, 'stale')
    const flags = ['--restore-from=members', `--replace-cluster=${(await read(stale)).cluster}`]
    await stale.stop()
    await stopAndSet([stale], ...flags)
    await startWaiting(stale, /still runs the cluster/)
    await put(newest, 'newest')
    await wipe(lost)
    await stopAndSet([lost, newest], ...flags)
    await assemble(servers)
    const { value, cluster } = await read(stale)
    assert.equal(value, 'newest')
    await put(stale, 'later')
    await wipe(newest)
    await assemble(servers)
    assert.deepEqual(await read(newest), { value: 'later', cluster })
  })

  void test('recover from a member that the CORRUPT alarm does not name', async (t) => {
    const servers = await createServers(t, 2)
    const [m1, m2] = servers as [ServerProcess, ServerProcess]
    list(servers)
    await stopAndSet(servers)
    const [memberID] = await assemble(servers)
    await put(m1, 'right')
    const before = await read(m1)
    const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT, memberID: memberID! }
    await asRoot(m2, (client) => client.call(MaintenanceService.Alarm, alarm))
    await asRoot(m1, (client) => client.call(MaintenanceService.Alarm, {}))
    await m2.stop()
    await m1.stop()
    await spoil({ server: m1 }, 'right', 'wrong')
    await stopAndSet(servers, '--restore-from=members', `--replace-cluster=${before.cluster}`)
    await assemble(servers)
    assert.equal((await read(m2)).value, 'right')
  })

  void test('discard a restore if the old cluster has resumed meanwhile', tier('long'), async (t) => {
    const servers = await createServers(t, 3)
    const [m1, m2, m3] = servers as [ServerProcess, ServerProcess, ServerProcess]
    const file = join(makeTempDir(t, 'restore'), 'backup.db')
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    await etcdctl(m1, ...AS_ROOT, 'snapshot', 'save', file)
    await put(m1, 'current')
    const before = await read(m1)
    await stopAndSet(servers, `--restore-from=${file}`, `--replace-cluster=${before.cluster}`)
    await new Promise<void>((resolve) => {
      const watcher = watch(join(m1.dataDir, 'member'), { signal: t.signal }, (_, name) => {
        if (name !== 'restoring') return
        m1.pause()
        watcher.close()
        resolve()
      })
      for (const server of servers) server.spawn()
    })
    const files = readdirSync(m1.dataDir, { recursive: true }).join('\n')
    if (/^lost-1|^member\/restor.*\/member$/m.test(files)) {
      m1.resume()
      return t.skip('the restore ended before it could be paused')
    }
    await stopAndSet([m2, m3])
    await Promise.all([m2.start(SOON_MS), m3.start(SOON_MS)])
    const from = m1.log.lines.length
    m1.resume()
    await m1.log.waitFor(/still runs the cluster|kept the files/, { from, timeoutMs: SOON_MS })
    await stopAndSet([m1])
    await m1.start(SOON_MS)
    assert.deepEqual(await read(m1), before)
  })

  void test('neither revive the old cluster nor reuse its revisions', tier('long'), async (t) => {
    const servers = await createServers(t, 2)
    const [m1, m2] = servers as [ServerProcess, ServerProcess]
    const file = join(makeTempDir(t, 'restore'), 'backup.db')
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    await put(m1, 'saved')
    await etcdctl(m1, ...AS_ROOT, 'snapshot', 'save', file)
    const restoring = async () => [`--restore-from=${file}`, `--replace-cluster=${(await read(m1)).cluster}`]
    await stopAndSet(servers, ...(await restoring()), '--join-password=wrong')
    await Promise.all([m1.start(SOON_MS), startWaiting(m2, /set --join-user/)])
    await stopAndSet(servers)
    await assemble(servers)
    const { revision } = (await put(m2, 'later')).header!
    await stopAndSet(servers, ...(await restoring()))
    await assemble(servers)
    assert.ok((await put(m2, 'latest')).header!.revision > revision)
  })

  void test(
    'keep their data from an empty cluster, which a member without its volume has founded',
    tier('long'),
    async (t) => {
      const servers = await createServers(t, 2)
      const [m1, m2] = servers as [ServerProcess, ServerProcess]
      list(servers)
      await stopAndSet(servers)
      await assemble(servers)
      await put(m2, 'only here')
      const flags = ['--restore-from=members', `--replace-cluster=${(await read(m2)).cluster}`]
      await stopAndSet(servers, ...flags)
      await wipe(m1)
      list([m1])
      await stopAndSet([m1])
      await assemble([m1])
      await startWaiting(m2, /is not a restore of/)
      await wipe(m1)
      list(servers)
      await stopAndSet([m1], ...flags)
      await assemble(servers)
      assert.equal((await read(m1)).value, 'only here')
    },
  )

  for (const [how, reason] of [
    ['offline', /is not a restore of/],
    ['in place', /without this member/],
  ] as const) {
    void test(
      `keep newer data from a member that has restored a backup alone, ${how}`,
      tier('long'),
      async (t) => {
        const servers = await createServers(t, 2)
        const [m1, m2] = servers as [ServerProcess, ServerProcess]
        const file = join(makeTempDir(t, 'restore'), 'backup.db')
        list(servers)
        await stopAndSet(servers)
        await assemble(servers)
        await etcdctl(m1, ...AS_ROOT, 'snapshot', 'save', file)
        await put(m2, 'newer')
        const replace = `--replace-cluster=${(await read(m2)).cluster}`
        await stopAndSet([m2], '--restore-from=members', replace)
        if (how === 'offline') {
          await wipe(m1)
          const identity = [
            '--name=m1',
            `--initial-cluster=m1=${m1.peerUrl}`,
            `--initial-advertise-peer-urls=${m1.peerUrl}`,
          ]
          const bump = ['--bump-revision=1000000000', '--mark-compacted']
          await etcdutl('snapshot', 'restore', file, `--data-dir=${m1.dataDir}`, ...identity, ...bump)
        } else await stopAndSet([m1], `--restore-from=${file}`, replace)
        list([m1])
        await assemble([m1])
        await startWaiting(m2, reason)
        if (how === 'in place') {
          // Without the flags it waits too, and keeps its data.
          await stopAndSet([m2])
          await startWaiting(m2, reason)
        }
        await wipe(m1)
        list(servers)
        await stopAndSet(servers, '--restore-from=members', replace)
        await assemble(servers)
        assert.equal((await read(m1)).value, 'newer')
      },
    )
  }

  void test(
    'keep their cluster beside a rehearsed recovery at the address of one',
    tier('long'),
    async (t) => {
      const servers = await createServers(t, 3)
      const [m1, m2, m3] = servers as [ServerProcess, ServerProcess, ServerProcess]
      const copy = join(makeTempDir(t, 'rehearsal'), 'copy')
      list(servers)
      await stopAndSet(servers)
      await assemble(servers)
      // The record of this return is no invitation to the recovered cluster.
      await etcdctl(m1, ...AS_ROOT, 'member', 'leave', 'm2')
      await m2.exit(SOON_MS)
      await etcdctl(m1, ...AS_ROOT, 'member', 'leave', '--undo', 'm2')
      await assemble(servers)
      await m3.stop()
      await put(m1, 'newer')
      renameSync(m3.dataDir, copy)
      await etcdutl('recover', copy, `--data-dir=${m3.dataDir}`, '--yes')
      await m3.start()
      await m1.log.waitFor(/runs a restore of this cluster/, { from: 0 })
      await m2.stop()
      await startWaiting(m2, /stop the new one and restart this member/)
      await wipe(m3)
      await m2.restart()
      assert.equal((await read(m2)).value, 'newer')
    },
  )

  void test('restore no leftover backup after a recovery was cancelled late', tier('long'), async (t) => {
    const servers = await createServers(t, 1)
    const server = servers[0]!
    const file = join(makeTempDir(t, 'restore'), 'backup.db')
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    await etcdctl(server, ...AS_ROOT, 'snapshot', 'save', file)
    await put(server, 'newer')
    const { cluster } = await read(server)
    await server.stop()
    // What a kill leaves once the member has agreed to the recovery.
    const givenUp = join(server.dataDir, 'member', 'given-up')
    mkdirSync(givenUp)
    writeFileSync(join(givenUp, 'replaced'), JSON.stringify({ clusterId: cluster, source: 'members' }))
    const advised = ['--restore-from=members', `--replace-cluster=${cluster}`]
    for (const leftover of [[], ['--replace-cluster=1']]) {
      await stopAndSet(servers, `--restore-from=${file}`, ...leftover)
      await startWaiting(server, new RegExp(advised.join(' ')))
    }
    await stopAndSet(servers)
    list(servers, 'new')
    server.spawn()
    await server.exit(SOON_MS)
    assert.match(server.log.lines.join(), /start it with --initial-cluster-state=auto/)
    list(servers)
    await stopAndSet(servers, ...advised)
    await assemble(servers)
    assert.equal((await read(server)).value, 'newer')
  })

  void test('leave no record of member leave in a WAL that is migrated for 3.5', async (t) => {
    const servers = await createServers(t, 1)
    const server = servers[0]!
    list(servers)
    await assemble(servers)
    await etcdctl(server, 'member', 'leave', 'm9')
    await server.stop()
    assert.ok(findV2Content(dataPaths(server.dataDir)).inLog)
    await etcdutl('migrate', `--data-dir=${server.dataDir}`, '--target-version=3.5')
    assert.deepEqual(findV2Content(dataPaths(server.dataDir)), { inLog: false, inStore: false })
  })

  void test('let a member that left before the restore return when it is wanted', tier('long'), async (t) => {
    const servers = await createServers(t, 2)
    const [m1, m2] = servers as [ServerProcess, ServerProcess]
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    m2.expectExit()
    await etcdctl(m1, ...AS_ROOT, 'member', 'leave', 'm2')
    await m2.exit(SOON_MS)
    await put(m1, 'later')
    list([m1])
    await stopAndSet([m1], '--restore-from=members', `--replace-cluster=${(await read(m1)).cluster}`)
    await assemble([m1])
    await etcdctl(m1, ...AS_ROOT, 'member', 'leave', '--undo', 'm2')
    list(servers)
    await assemble(servers)
    assert.equal((await read(m2)).value, 'later')
  })

  void test('keep a member that has left out of the recovered cluster', tier('long'), async (t) => {
    const servers = await createServers(t, 2)
    const [m1, m2] = servers as [ServerProcess, ServerProcess]
    list([m1])
    await stopAndSet(servers)
    await assemble([m1])
    await etcdctl(m1, ...AS_ROOT, 'member', 'leave', 'm2')
    await put(m1, 'value')
    await stopAndSet([m1], '--restore-from=members', `--replace-cluster=${(await read(m1)).cluster}`)
    await assemble([m1])
    list(servers)
    await startWaiting(m2, /was told to leave/)
  })

  void test('wait for an intact file, which may be a copy of a database', tier('long'), async (t) => {
    const servers = await createServers(t, 1)
    const server = servers[0]!
    const file = join(makeTempDir(t, 'restore'), 'backup.db')
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    await put(server, 'intact value')
    await etcdctl(server, ...AS_ROOT, 'snapshot', 'save', file)
    await server.stop()
    copyFileSync(join(server.dataDir, 'member/snap/db'), `${file}.copy`)
    const [saved, copy] = [readFileSync(file, 'latin1'), readFileSync(`${file}.copy`, 'latin1')]
    rmSync(server.dataDir, { recursive: true })
    for (const bytes of [saved.slice(0, -32), copy.slice(0, 12_288), copy.replaceAll('intact', 'broken')]) {
      await stopAndSet(servers, `--restore-from=${file}`)
      writeFileSync(file, bytes, 'latin1')
      await startWaiting(server, /cannot restore from/)
    }
    renameSync(`${file}.copy`, file)
    await assemble(servers)
    assert.equal((await read(server)).value, 'intact value')
  })

  void test('wait while they have different files under one name', tier('long'), async (t) => {
    const servers = await createServers(t, 2)
    const [m1, m2] = servers as [ServerProcess, ServerProcess]
    const fileOf = ({ dataDir }: ServerProcess): string => join(dataDir, 'backup.db')
    list(servers)
    await stopAndSet(servers)
    await assemble(servers)
    for (const server of servers) {
      await put(server, `saved on ${server.name}`)
      await etcdctl(server, ...AS_ROOT, 'snapshot', 'save', fileOf(server))
    }
    await stopAndSet(servers, '--restore-from=backup.db', `--replace-cluster=${(await read(m1)).cluster}`)
    for (const server of servers) {
      const command = ['sh', '-c', 'cd "$0" && exec "$@"', server.dataDir, ...server.program.command]
      server.program = { ...server.program, command }
    }
    await Promise.all(servers.map((server) => startWaiting(server, /m1, m2 have different files/)))
    rmSync(fileOf(m1))
    await assemble(servers)
    assert.equal((await read(m2)).value, 'saved on m2')
  })

  void test('require authentication even if another member disables it', tier('long'), async (t) => {
    const servers = await createServers(t, 2)
    const [strict, lax] = servers as [ServerProcess, ServerProcess]
    list(servers)
    await stopAndSet([strict])
    await assemble(servers)
    await asRoot(lax, (client) => client.call(AuthService.AuthDisable, {}))
    await assert.rejects(getAnonymously(strict), /user name is empty|permission denied/)
    await eventually('a login', SOON_MS, () => put(lax, 'value'))
  })

  void test('close a v2 API that has data, if authentication is required', tier('long'), async (t) => {
    const server = await ServerProcess.create(t)
    const write = async () => (await fetch(`${server.clientUrl}/v2/keys/a?value=b`, { method: 'PUT' })).status
    await server.start(SOON_MS)
    assert.equal(await write(), 201)
    await stopAndSet([server])
    await server.start(SOON_MS)
    assert.equal(await write(), 401)
  })
})
