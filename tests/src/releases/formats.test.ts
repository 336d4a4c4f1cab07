// What earlier builds of etcd-ts have stored: formats 1 and 2, without checksums, the latter on hosts with three page sizes,
// and formats 3 and 4. record.ts names the builds.
import assert from 'node:assert/strict'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite, test } from 'node:test'
import {
  SeededRandom,
  ServerProcess,
  count,
  findProgram,
  firstSeed,
  makeTempDir,
  ourUtlCommand,
  skipWithout,
} from '@etcd-ts/testkit'
import { arbitraryMoment } from '../common/moments.ts'
import { runWell } from '../ctl/run-tool.ts'
import { backupFactsOf, factsOf, v2KeysOf } from './facts.ts'
import { unpack } from './unpack.ts'

const PAGE_SIZE_AT = 48
const databaseOf = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db')
const check = (dataDir: string): Promise<string> =>
  runWell(ourUtlCommand(), 'check', 'data', `--data-dir=${dataDir}`)

const skip = skipWithout(findProgram('tar'), 'tar') ?? false

void suite('format 1', { skip }, () => {
  const hasAuth = false

  void test('a data directory gets checksums at the first start, and its member has everything', async (t) => {
    const { facts, dataDir } = unpack(t, 'format-1')
    const { v2, ...expected } = facts
    assert.match(await check(dataDir), /has no checksums/)
    const server = await ServerProcess.start(t, { dataDir, flags: ['--enable-v2'] })
    assert.deepEqual(await factsOf(t, server, { hasAuth }), expected)
    assert.deepEqual(await v2KeysOf(server), v2)
    await server.stop()
    assert.doesNotMatch(await check(dataDir), /has no checksums/)
    await server.start()
    assert.deepEqual(await factsOf(t, server, { hasAuth }), expected)
  })

  // That build cannot save a snapshot, so its only backup is a copy of the database.
  void test('its database is restored as a snapshot', async (t) => {
    const { facts, dataDir: recorded } = unpack(t, 'format-1')
    const { v2: _, ...expected } = facts
    const dataDir = join(makeTempDir(t), 'data')
    await runWell(
      ourUtlCommand(),
      'snapshot',
      'restore',
      '--bump-revision=0',
      databaseOf(recorded),
      '--skip-hash-check',
      `--data-dir=${dataDir}`,
    )
    const server = await ServerProcess.start(t, { dataDir })
    assert.deepEqual(await factsOf(t, server, { hasAuth }), { ...expected, alarms: [] })
  })
})

void suite('format 2', { skip }, () => {
  for (const kib of [4, 16, 64])
    void test(`with pages of ${kib} KiB gets checksums at the first start`, async (t) => {
      const { facts, dataDir } = unpack(t, `format-2-${kib}k`)
      const { v2, ...expected } = facts
      assert.equal(readFileSync(databaseOf(dataDir)).readUInt32LE(PAGE_SIZE_AT), kib * 1024)
      assert.match(await check(dataDir), /has no checksums/)
      const server = await ServerProcess.start(t, { dataDir, flags: ['--enable-v2'] })
      assert.deepEqual(await factsOf(t, server), expected)
      assert.deepEqual(await v2KeysOf(server), v2)
      await server.stop()
      assert.equal(readFileSync(databaseOf(dataDir)).readUInt32LE(PAGE_SIZE_AT), 4096)
      assert.doesNotMatch(await check(dataDir), /has no checksums/)
    })

  void test(`loses nothing if the member is killed during the migration (seed ${firstSeed})`, async (t) => {
    const random = new SeededRandom(firstSeed)
    const { facts, dataDir: recorded } = unpack(t, 'format-2-4k')
    const { v2: _, ...expected } = facts
    for (let i = 0; i < count({ ci: 2, local: 1 }); i++) {
      const dataDir = join(makeTempDir(t), 'data')
      cpSync(recorded, dataDir, { recursive: true })
      const server = await ServerProcess.create(t, { dataDir })
      server.spawn()
      await server.log.waitFor(/adding checksums/, { timeoutMs: 60_000 })
      await arbitraryMoment(random.below(100))
      await server.kill()
      await server.start()
      assert.deepEqual(await factsOf(t, server), expected)
      await server.stop()
    }
  })
})

void suite('format 3', { skip }, () => {
  void test('a data directory passes its checks, and its member has everything', async (t) => {
    const { facts, dataDir } = unpack(t, 'format-3')
    const { v2, backup: _, ...expected } = facts
    assert.doesNotMatch(await check(dataDir), /has no checksums/)
    const server = await ServerProcess.start(t, { dataDir, flags: ['--enable-v2'] })
    assert.deepEqual(await factsOf(t, server), expected)
    assert.deepEqual(await v2KeysOf(server), v2)
  })

  void test('a continuous backup is restored up to its last change', async (t) => {
    const { facts, backupDir } = unpack(t, 'format-3')
    assert.deepEqual(await backupFactsOf(backupDir), facts.backup)
    const dataDir = join(makeTempDir(t), 'data')
    await runWell(
      ourUtlCommand(),
      'snapshot',
      'restore',
      '--bump-revision=0',
      backupDir,
      `--data-dir=${dataDir}`,
    )
    const restored = await factsOf(t, await ServerProcess.start(t, { dataDir }))
    // The users and the alarm came after the backup.
    for (const fact of ['history', 'hash', 'revision', 'compactRevision', 'leases'] as const)
      assert.deepEqual(restored[fact], facts[fact], fact)
  })
})

void suite('format 4', { skip }, () => {
  for (const source of ['snapshot', 'backupDir'] as const)
    void test(`the v2 keys are restored from its ${source === 'snapshot' ? source : 'continuous backup'}`, async (t) => {
      const { facts, [source]: path } = unpack(t, 'format-4')
      const dataDir = join(makeTempDir(t), 'data')
      await runWell(
        ourUtlCommand(),
        'snapshot',
        'restore',
        '--bump-revision=0',
        path,
        `--data-dir=${dataDir}`,
      )
      const server = await ServerProcess.start(t, { dataDir, flags: ['--enable-v2'] })
      assert.deepEqual(await v2KeysOf(server), facts.v2)
      assert.deepEqual((await factsOf(t, server)).history, facts.history)
    })
})
