// Every file of a data directory is lost or damaged in turn. The member then has the whole state and passes it on to a
// new member, or names the file and changes nothing. `etcdutl check data` agrees.
import assert from 'node:assert/strict'
import { cpSync, existsSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { type TestContext, suite, test } from 'node:test'
import {
  backUpMember,
  checkData,
  dataPaths,
  wholeLog,
  lastEntryOf,
  openLog,
  planRecovery,
  readLog,
  surveyDirectory,
} from '@etcd-ts/data-dir'
import { systemDisk } from '@etcd-ts/platform'
import { silentLogger } from '@etcd-ts/server'
import { type Scope, ServerProcess, eventually, makeTempDir, ourUtlCommand, tier } from '@etcd-ts/testkit'
import { SnapshotStore } from '@etcd-ts/wal'
import { SOON_MS } from '../common/cluster-faults.ts'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { runTool } from '../ctl/run-tool.ts'
import { digestsOf, filesIn } from '../mixed/stopped-directory.ts'
import {
  type Origin,
  Site,
  cutSegment,
  founded,
  joined,
  leaveRows,
  restored,
  takenOver,
  undoInstallation,
} from './member-origins.ts'

const remove = (path: string): void => rmSync(path, { recursive: true, force: true })

function replace(path: string, source: string): void {
  remove(path)
  cpSync(source, path, { recursive: true })
}

/** @param change gets the file, and its length without the zeros at its end */
const edit =
  (change: (bytes: Buffer, length: number) => Uint8Array) =>
  (path: string): void => {
    const bytes = readFileSync(path)
    writeFileSync(path, change(bytes, bytes.findLastIndex((byte) => byte !== 0) + 1))
  }

const damages = {
  missing: remove,
  emptied: edit(() => Buffer.alloc(0)),
  truncated: edit((bytes, length) => bytes.subarray(0, length >> 1)),
  overwritten: edit((bytes, length) => bytes.fill(0x55, length >> 2, length - (length >> 2))),
}

/** @param older an earlier copy of the site */
function* faultsOf({ root, paths, walDir }: Site, older: string): Generator<[string, () => void]> {
  const snaps = filesIn(paths.snap, '.snap')
  const segments = filesIn(paths.wal, '.wal')
  const files = {
    db: [paths.db],
    '.snap.db': filesIn(paths.snap, '.snap.db'),
    'newest .snap': snaps.slice(1).slice(-1),
    'every .snap': snaps,
    'db and every .snap': snaps.length > 0 ? [paths.db, ...snaps] : [],
    'first segment': segments.slice(0, -1).slice(0, 1),
    'middle segment': segments.slice(1, -1),
    'last segment': segments.slice(-1),
    'other files': [
      ...filesIn(paths.member, ''),
      ...filesIn(paths.snap, '-lock'),
      ...filesIn(paths.snap, '.etcd'),
    ].filter((path) => statSync(path).isFile()),
  }
  for (const [name, list] of Object.entries(files)) {
    if (list.length === 0) continue
    for (const [how, damage] of Object.entries(damages)) yield [`${name} ${how}`, () => list.forEach(damage)]
  }
  const directories = {
    'snap directory': paths.snap,
    'WAL directory': paths.wal,
    ...(walDir !== '' && { 'data directory': paths.dataDir }),
  }
  for (const [name, path] of Object.entries(directories)) yield [`${name} missing`, () => remove(path)]
  for (const [name, path] of Object.entries({ db: paths.db, ...directories })) {
    if (existsSync(older)) yield [`${name} stale`, () => replace(path, join(older, relative(root, path)))]
  }
  if (snaps.length > 0) yield ['db and WAL directory missing', () => [paths.db, paths.wal].forEach(remove)]
}

interface Row {
  readonly name: string
  readonly origin: Origin
  /** `unstarted`: as the origin left it. `old`: with three segments. `installing`: old, and crashed at a snapshot. */
  readonly age: 'unstarted' | 'young' | 'old' | 'installing'
  readonly hasWalDir?: boolean
  /** The faults that must not keep the member from starting, besides those of files that it does not need. */
  readonly survives?: RegExp
  readonly isInCi?: boolean
}

const UNNEEDED = /^(nothing|other files|first segment|middle segment)/
const LOST_TAIL = /^(last segment (missing|emptied|truncated)|WAL directory stale)/
const FROM_LOG = /^(db( and every \.snap)? (missing|emptied|stale)|snap directory|data directory)/
const FROM_OLDER = /^(newest \.snap|(snap|data) directory stale)/

const rows: readonly Row[] = [
  { name: 'founded', origin: founded, age: 'young', survives: FROM_LOG },
  {
    name: 'founded',
    origin: founded,
    age: 'old',
    hasWalDir: true,
    survives: /^(newest|every|snap dir|data dir)/,
  },
  { name: 'joined by log', origin: joined(founded), age: 'young', hasWalDir: true, survives: FROM_LOG },
  {
    name: 'joined by snapshot',
    origin: joined(restored),
    age: 'young',
    hasWalDir: true,
    survives: FROM_OLDER,
  },
  {
    name: 'joined by snapshot',
    origin: joined(restored),
    age: 'installing',
    survives: /^db (missing|emptied)/,
  },
  { name: 'restored', origin: restored, age: 'unstarted' },
  { name: 'restored', origin: restored, age: 'young', hasWalDir: true, survives: FROM_OLDER, isInCi: true },
  { name: 'restored', origin: restored, age: 'old', survives: FROM_OLDER },
  {
    name: 'taken over from 3.4',
    origin: takenOver('3.4'),
    age: 'old',
    hasWalDir: true,
    survives: FROM_OLDER,
  },
  { name: 'taken over from 3.7', origin: takenOver('3.7'), age: 'old', survives: FROM_OLDER },
]

/** Runs the member of a new site until it has the row's age. */
async function prepare(
  scope: Scope,
  { origin, age, hasWalDir = false }: Omit<Row, 'name'>,
): Promise<{ site: Site; older: string }> {
  const site = await Site.create(scope, { hasWalDir })
  await origin(scope, site)
  let older = ''
  for (const name of age === 'unstarted' ? [] : ['second', 'third']) {
    older = site.copy(scope)
    const snapCount = filesIn(site.paths.snap, '.snap').length
    if (age !== 'young') await cutSegment(site)
    const member = await site.start(scope)
    await member.write(name)
    if (age !== 'young')
      await eventually('a snapshot', SOON_MS, async () => filesIn(site.paths.snap, '.snap')[snapCount])
    await member.close()
  }
  if (age === 'installing') undoInstallation(site, join(older, relative(site.root, site.paths.db)))
  return { site, older }
}

/** LMDB's lock files have no lasting content. */
const contentOf = ({ root }: Site): unknown =>
  Object.entries(digestsOf(root)).filter(([name]) => !name.endsWith('-lock'))

async function tryFaults(t: TestContext, row: Row): Promise<void> {
  const { site, older } = await prepare(t, row)
  const intact = site.copy(t)
  const faults = [['nothing', () => undefined] as const, ...faultsOf(site, older)]
  const reference = await site.start(t)
  const [state, ids] = [await reference.state(), await reference.memberIds()]
  await reference.close()
  for (const [name, inject] of faults) {
    // No file shows this loss: a crash before the WAL records the snapshot leaves the same ones.
    if (row.age === 'installing' && LOST_TAIL.test(name)) continue
    await t.test(name, async (t) => {
      replace(site.root, intact)
      inject()
      const before = contentOf(site)
      const { problems } = await checkData(site.paths)
      const member = await site.start(t).catch((error: unknown) => error as Error)
      if (member instanceof Error) {
        assert.ok(!UNNEEDED.test(name) && row.survives?.test(name) !== true, member)
        assert.ok(member.message.includes(site.root), member)
        assert.notDeepEqual(problems, [])
        return assert.deepEqual(contentOf(site), before)
      }
      if (/^(nothing|other files)|stale$/.test(name)) assert.deepEqual(problems, [])
      if (/(\.snap|segment) overwritten/.test(name)) assert.notDeepEqual(problems, [])
      assert.deepEqual([await member.state(), await member.memberIds()], [state, ids])
      // A join takes most of the time, so one fault in each of these files has to do.
      if (UNNEEDED.test(name) && !name.endsWith('missing')) return
      const added = await member.add(t, await Site.create(t))
      assert.deepEqual([await added.state(), await added.memberIds()], [state, await member.memberIds()])
    })
  }
}

void suite('lost files', { skip: skipUnlessOurs }, () => {
  for (const row of rows) {
    const title = `${row.name}, ${row.age}${row.hasWalDir === true ? ', with --wal-dir' : ''}`
    void test(title, tier('long', row.isInCi !== true), (t) => tryFaults(t, row))
  }

  void test('the programs name the lost snapshot of a restored member, and say what to do', async (t) => {
    const { site } = await prepare(t, { origin: restored, age: 'young' })
    const { dataDir, snap } = site.paths
    assert.equal(wholeLog(systemDisk, site.paths), undefined)
    const whole = await surveyDirectory(dataPaths(join(site.copy(t), 'data')))
    filesIn(snap, '.snap').forEach(remove)
    const server = await ServerProcess.create(t, { dataDir })
    server.spawn()
    assert.equal((await server.exit()).code, 1)
    assert.match(server.log.tail(1), /1\.snap is missing.*"advice":.*etcdutl recover/)
    for (const [code, ...words] of [
      [1, 'check', 'data', `--data-dir=${dataDir}`],
      [1, 'migrate', `--data-dir=${dataDir}`, '--target-version=3.5'],
      [0, 'recover', dataDir, `--data-dir=${join(site.root, 'new')}`, '--yes'],
    ] as const) {
      const result = await runTool(ourUtlCommand(), ...words)
      assert.match(result.stdout + result.stderr, /1\.snap is missing/)
      assert.equal(result.code, code)
    }
    await assert.rejects(site.start(t, { forceNewCluster: true }), /1\.snap is missing/)
    assert.equal(planRecovery([await surveyDirectory(site.paths), whole]).from, whole)
  })

  void test('a start from an earlier point is logged', async (t) => {
    const { site } = await prepare(t, { origin: founded, age: 'old' })
    filesIn(site.paths.snap, '.snap').forEach(damages.overwritten)
    remove(site.paths.db)
    const warnings: unknown[] = []
    const logger = { ...silentLogger, warn: (...words: unknown[]) => void warnings.push(words) }
    await site.start(t, { logger })
    assert.match(JSON.stringify(warnings), /db is missing.*\.snap is corrupt/)
    assert.equal(filesIn(site.paths.snap, '.snap.broken').length, 2)
  })

  void test('a restored member gets a lost database from its peer', async (t) => {
    const { site } = await prepare(t, { origin: restored, age: 'young' })
    const member = await site.start(t)
    const peer = await member.add(t, await Site.create(t))
    const state = await peer.state()
    await member.close()
    remove(site.paths.db)
    assert.deepEqual(await (await site.start(t)).state(), state)
  })

  void test('an old WAL whose last entries were replaced is rejected', async (t) => {
    const { site, older } = await prepare(t, { origin: founded, age: 'young', hasWalDir: true })
    const applied = lastEntryOf(readLog(systemDisk, site.paths)).index
    replace(site.paths.wal, join(older, 'wal'))
    const log = openLog(systemDisk, site.paths)
    const { index, term } = lastEntryOf(log)
    for (let next = index + 1; next <= applied; next++)
      log.wal.append(undefined, [{ type: 0, index: next, term, data: undefined }])
    await log.wal.close()
    await assert.rejects(site.start(t), /is of term .* the log has lost entries/)
    const backup = { from: site.paths, to: dataPaths(makeTempDir(t)), withV3: true, logger: silentLogger }
    await assert.rejects(backUpMember(backup), /the log has lost entries/)
  })

  for (const [age, version] of [
    ['unstarted', '3.5.0'],
    ['young', '3.4.0'],
  ] as const) {
    void test(`the old cluster's term, which a restore by etcd 3.4 keeps, is accepted: ${age}`, async (t) => {
      const { site } = await prepare(t, { origin: restored, age })
      await leaveRows(site.paths, { version, term: 99 })
      assert.deepEqual((await checkData(site.paths)).problems, [])
      await (await site.start(t)).write('later')
    })
  }

  void test('an automatic start founds no cluster beside the snapshots of a lost member', async (t) => {
    const { site } = await prepare(t, { origin: founded, age: 'old' })
    for (const path of [site.paths.db, site.paths.wal]) remove(path)
    await assert.rejects(
      site.start(t, { initialClusterState: 'auto' }),
      /\.snap contains data, but there is no log/,
    )
  })

  void test('a restored WAL without its last record is rejected', async (t) => {
    const { site } = await prepare(t, { origin: restored, age: 'unstarted' })
    filesIn(site.paths.wal, '.wal').forEach(edit((bytes, length) => bytes.subarray(0, length - 4)))
    await assert.rejects(site.start(t), /has lost its record of .*\.snap/)
  })

  void test('an earlier snapshot with a later membership is not used', async (t) => {
    const { site } = await prepare(t, { origin: founded, age: 'old' })
    remove(filesIn(site.paths.snap, '.snap').at(-1)!)
    const { data, metadata } = readLog(systemDisk, site.paths).snapshot!
    const confState = { ...metadata.confState, learners: [7n] }
    await new SnapshotStore(systemDisk, site.paths.snap).save({ data, metadata: { ...metadata, confState } })
    await assert.rejects(site.start(t), /does not have the membership of its index/)
  })

  void test('recover does not take the corrupt WAL of a restored member for its whole state', async (t) => {
    const { site } = await prepare(t, { origin: restored, age: 'young' })
    for (const name of readdirSync(site.paths.snap)) remove(join(site.paths.snap, name))
    filesIn(site.paths.wal, '.wal').forEach(damages.overwritten)
    const survey = await surveyDirectory(site.paths)
    assert.throws(() => planRecovery([survey]), /none of the directories/)
  })
})
