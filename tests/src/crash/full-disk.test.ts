// A member on a real file system that fills up. It names the disk, keeps serving, and resumes without a restart.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { ServerProcess, eventually, freeAfter, makeTempDir, ourCtlCommand, tier } from '@etcd-ts/testkit'
import { runTool, runWell } from '../ctl/run-tool.ts'
import { Scrape } from '../metrics/scrape.ts'
import { MIB, SmallDisk } from './small-disk.ts'
import { skipUnlessOurs } from './written-server.ts'

const WAIT_MS = 60_000
const FULL = /etcdserver: the disk of member \w+ is full: .*member/
/** LMDB prints a failed write without a newline. Only the line that reports that failure is sure to get one in time. */
const NOISE = /Input\/output error|"fatal"|^ +at |.\{"level".*waiting for room.*snap\/db'/m
const ALL_KEYS = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }

async function start(t: TestContext, disk: SmallDisk, flags: readonly string[] = []) {
  const server = await ServerProcess.start(t, { dataDir: join(disk.path, 'data'), flags })
  const client = Client.create({ endpoints: [server.endpoint] })
  freeAfter(t, () => client.close())
  const ctl = [
    ...ourCtlCommand(),
    `--endpoints=${server.endpoint}`,
    '--dial-timeout=60s',
    '--command-timeout=60s',
  ]
  const put = (key: string, bytes: number): Promise<unknown> =>
    client.kv.put({ key: Buffer.from(key), value: Buffer.alloc(bytes, key) })
  const resumes = (): Promise<unknown> =>
    eventually('a put', WAIT_MS, () =>
      put('resumed', 1).then(
        () => true as const,
        () => undefined,
      ),
    )
  return { server, client, ctl, put, resumes }
}

for (const type of ['tmpfs', 'ext4'] as const) {
  const options = { skip: skipUnlessOurs, ...tier('long', type === 'ext4') }

  void test(`a member that fills ${type} keeps a reserve, and can make room itself`, options, async (t) => {
    const disk = SmallDisk.mount(t, type, 64 * MIB)
    if (disk === undefined) return
    const { server, client, ctl, put, resumes } = await start(t, disk)
    const { ID } = await client.lease.grant({ TTL: 600n })
    let written = 0
    await assert.rejects(async () => {
      for (; written < 1000; written++) await put(`key ${written}`, 200_000)
    }, FULL)

    // The WAL must give its space back, though it is smaller than a usual segment. It takes entries to do so.
    const wal = join(disk.path, 'data/member/wal')
    const sizeOf = (name: string): number => statSync(join(wal, name), { throwIfNoEntry: false })?.size ?? 0
    await eventually('a purge of the WAL', WAIT_MS, async () => {
      await client.kv.deleteRange({ key: Buffer.from('absent') })
      return readdirSync(wal).reduce((sum, name) => sum + sizeOf(name), 0) < 5 * MIB || undefined
    })
    // Nothing may be pending, or the member would use up the rest.
    await client.kv.compact({ revision: 1n, physical: true })
    disk.fill(10 * MIB)
    await eventually('a measurement', WAIT_MS, async () => {
      const { values } = await Scrape.of(`${server.clientUrl}/metrics`)
      return values.get('etcd_ts_disk_free_bytes{directory="data"}')! <= 11 * MIB || undefined
    })
    await assert.rejects(client.lease.grant({ TTL: 600n }), FULL)
    const v2 = await fetch(`${server.clientUrl}/v2/keys/a?value=b`, { method: 'PUT' })
    assert.match(await v2.text(), FULL)
    assert.match((await client.maintenance.status(server.endpoint)).errors.join(), FULL)
    const { values } = await Scrape.of(`${server.clientUrl}/metrics`)
    assert.equal(values.get('etcd_ts_disk_full{directory="data"}'), 1)
    assert.equal(values.get('etcd_ts_disk_reserve_bytes{directory="wal"}')! <= 16 * MIB, true)
    assert.match((await runTool(ctl, 'doctor')).stdout, /m1 has a full disk/)
    assert.equal((await client.kv.range({ ...ALL_KEYS, countOnly: true })).count, written)
    await runWell(ctl, 'lease', 'keep-alive', '--once', ID.toString(16))
    await runWell(ctl, 'snapshot', 'save', join(makeTempDir(t, 'snapshot'), 'saved.db'))
    await assert.rejects(client.maintenance.defragment(server.endpoint), /needs room beside the original/)

    const { header } = await client.kv.deleteRange(ALL_KEYS)
    await client.kv.compact({ revision: BigInt(header!.revision), physical: true })
    await client.maintenance.defragment(server.endpoint)
    await resumes()
    assert.deepEqual((await client.maintenance.alarms()).alarms, [])

    // A full disk can prevent a login, and the doctor then has only the metrics.
    await client.auth.userAdd({ name: 'root', options: { noPassword: true } })
    await client.auth.userGrantRole({ user: 'root', role: 'root' })
    await client.auth.authEnable()
    disk.fill(MIB)
    await eventually('the diagnosis', WAIT_MS, async () => {
      const { stdout } = await runTool(ctl, 'doctor')
      return /has a full disk.*--data-dir/.test(stdout) || undefined
    })
  })

  void test(
    `a member waits while another process has filled ${type}, and loses nothing`,
    options,
    async (t) => {
      const disk = SmallDisk.mount(t, type, 64 * MIB)
      if (disk === undefined) return
      // Without a reserve, the member notices only when a write fails, as under a user's quota.
      const { server, client, ctl, put, resumes } = await start(t, disk, ['--disk-reserve-bytes=-1'])
      const acknowledged: string[] = []
      const writers: Promise<void>[] = []
      let isStopped = false
      const writeUntilFull = async (): Promise<void> => {
        const from = server.log.lines.length
        const waiting = server.log.waitFor(/the disk is full; waiting for room.*ENOSPC/, {
          from,
          timeoutMs: WAIT_MS,
        })
        const writing = (async () => {
          while (!isStopped) {
            const key = `key ${from} ${acknowledged.length}`
            await put(key, 100_000)
            acknowledged.push(key)
          }
        })().catch(() => undefined)
        await waiting
        await assert.rejects(put('rejected', 1), /is full: ENOSPC: no space left on device/)
        writers.push(writing)
      }
      const checkKeys = async (): Promise<void> => {
        for (const key of acknowledged) {
          const { kvs } = await client.kv.range({ key: Buffer.from(key), serializable: true })
          assert.ok(Buffer.alloc(100_000, key).equals(kvs[0]!.value), key)
        }
      }

      // The WAL takes this room, so the database finds none.
      disk.fill(2 * MIB)
      await writeUntilFull()
      await checkKeys()
      assert.match((await runTool(ctl, 'doctor')).stdout, /m1 has a full disk/)
      isStopped = true
      disk.free()
      await resumes()
      await Promise.all(writers)
      await runWell(ctl, 'defrag')

      isStopped = false
      disk.fill()
      await writeUntilFull()
      assert.equal((await server.stop()).signal, 'SIGTERM')
      assert.doesNotMatch(server.log.lines.join('\n'), NOISE)
      disk.free()
      await server.start()
      await resumes()
      await checkKeys()
    },
  )

  void test(
    `a takeover without room on ${type} changes nothing, and succeeds later`,
    { ...options, ...tier('long') },
    async (t) => {
      const disk = SmallDisk.mount(t, type, 64 * MIB)
      if (disk === undefined) return
      const { server, client, ctl, put } = await start(t, disk)
      for (let i = 0; i < 4; i++) await put(`key ${i}`, MIB)
      const [saved, dataDir] = [join(makeTempDir(t, 'snapshot'), 'saved.db'), join(disk.path, 'data')]
      await runWell(ctl, 'snapshot', 'save', saved)
      await server.stop()
      rmSync(dataDir, { recursive: true })
      // A restored directory is etcd's.
      await runWell(ctl, 'snapshot', 'restore', saved, `--data-dir=${dataDir}`)
      const files = readdirSync(dataDir, { recursive: true })

      disk.fill(3 * MIB)
      server.spawn()
      assert.equal((await server.exit(WAIT_MS)).code, 1)
      assert.match(server.log.lines.at(-1)!, /ENOSPC.*free some space/)
      assert.deepEqual(readdirSync(dataDir, { recursive: true }), files)
      disk.free()
      await server.start()
      assert.equal((await client.kv.range({ ...ALL_KEYS, countOnly: true })).count, 4)
    },
  )
}

void test(
  'a member that restarts on a full disk serves reads, and stops cleanly',
  { skip: skipUnlessOurs },
  async (t) => {
    const disk = SmallDisk.mount(t, 'tmpfs', 64 * MIB)
    if (disk === undefined) return
    const { server, client, put } = await start(t, disk, ['--backend-batch-interval=1h'])
    // Only the WAL has this key, so the next start has to extend the database.
    await put('key', MIB)
    await put('small', 1)
    await server.kill()
    disk.fill()
    const from = server.log.lines.length
    server.spawn()
    await server.log.waitFor(/serving clients before this member is ready/, { from, timeoutMs: WAIT_MS })
    assert.equal((await client.kv.range({ key: Buffer.from('key'), serializable: true })).count, 1)
    assert.equal((await server.stop()).signal, 'SIGTERM')
    assert.doesNotMatch(server.log.lines.join('\n'), NOISE)
  },
)

void test(
  'a full btrfs does not kill a member through its mapped lock file',
  { skip: skipUnlessOurs, ...tier('long') },
  async (t) => {
    const disk = SmallDisk.mount(t, 'btrfs', 200 * MIB)
    if (disk === undefined) return
    const { server, client, ctl, put } = await start(t, disk)
    const fill = (): void => {
      for (let i = 0; i < 4; i++) {
        disk.fill()
        execFileSync('sync', ['-f', disk.path])
      }
    }
    await server.stop()
    // A copied directory has a lock file with copy-on-write.
    const lock = join(server.dataDir, 'member/snap/db-lock')
    rmSync(lock)
    writeFileSync(lock, Buffer.alloc(16_384))
    await server.start()
    await put('key', 1)
    await client.kv.compact({ revision: 1n, physical: true })
    fill()
    // This begins a transaction, whose commit may find no room.
    await runTool(ctl, 'snapshot', 'save', join(makeTempDir(t, 'snapshot'), 'saved.db'))
    assert.equal((await client.kv.range({ key: Buffer.from('key'), serializable: true })).count, 1)
    await server.kill()
    fill()
    const from = server.log.lines.length
    server.spawn()
    server.expectExit()
    await server.log.waitFor(/ENOSPC|serving client/, { from, timeoutMs: WAIT_MS })
  },
)
