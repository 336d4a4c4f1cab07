// Directories are prepared, mounted and populated by others: installers, Kubernetes, file servers, an earlier etcd.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { dataPaths, removeUnusedDatabase } from '@etcd-ts/data-dir'
import { systemDisk } from '@etcd-ts/platform'
import { type MemberOptions, startMember } from '@etcd-ts/server'
import { ServerProcess, findEtcd, makeTempDir, ourServer, ourUtlCommand, skipWithout } from '@etcd-ts/testkit'
import { checkMany, clientOf, putMany } from '../crash/written-server.ts'

/** Starts a member, counts its start in a key, and stops it. @returns the count */
async function countStart(options: MemberOptions): Promise<number> {
  const member = await startMember({ ...options, snapshotCount: 1, maxSnapshots: 1 })
  try {
    const count = Number((await member.client().get('starts'))?.value ?? 0) + 1
    await member.client().put('starts', String(count))
    return count
  } finally {
    await member.close()
  }
}

void test('a member starts and restarts among the files of others, and leaves them', async (t) => {
  const dataDir = makeTempDir(t)
  const strays = ['.', 'member', 'member/wal', 'member/snap'].flatMap((name) => {
    const directories = ['lost+found', '.snapshot', 'tmp', 'old.tmp'].map((stray) =>
      join(dataDir, name, stray),
    )
    const files = ['.DS_Store', '._0.wal', 'saved.snap'].map((stray) => join(dataDir, name, stray))
    for (const path of directories) mkdirSync(join(path, 'inside'), { recursive: true })
    for (const path of files) writeFileSync(path, 'stray')
    chmodSync(join(dataDir, name), 0o2770)
    return [...directories, ...files]
  })
  assert.equal(await countStart({ dataDir }), 1)
  assert.equal(await countStart({ dataDir }), 2)
  assert.deepEqual(strays.filter(existsSync), strays)
})

void test('each directory may be a symbolic link, and stays one', async (t) => {
  const dataDir = join(makeTempDir(t), 'data')
  const links = ['', 'member', 'member/wal', 'member/snap'].map((name) => join(dataDir, name))
  for (const link of links) symlinkSync(makeTempDir(t), link)
  assert.equal(await countStart({ dataDir }), 1)
  assert.equal(await countStart({ dataDir }), 2)
  assert.ok(links.every((link) => lstatSync(link).isSymbolicLink()))
})

const etcd = findEtcd('3.7')?.server

void test(
  'a member starts where the first start of etcd has failed',
  { skip: skipWithout(etcd, 'etcd 3.7') },
  async (t) => {
    const cluster = { initialCluster: 'other=http://127.0.0.1:1' }
    const theirs = await ServerProcess.create(t, { program: etcd!, cluster })
    theirs.spawn()
    await theirs.exit()
    const paths = dataPaths(theirs.dataDir)
    // An etcd that has started while a member was waiting for its discovery has the same files, and holds this lock.
    const lock = systemDisk.lockFile(paths.db, { call: 'flock', isShared: false })
    assert.throws(() => removeUnusedDatabase(paths, systemDisk), /is in use by etcd/)
    lock?.release()
    assert.ok(existsSync(paths.db))
    assert.equal(await countStart({ dataDir: theirs.dataDir }), 1)
  },
)

void test(
  'a directory of etcd whose log is rejected keeps its database',
  { skip: skipWithout(etcd, 'etcd 3.7') },
  async (t) => {
    const theirs = await ServerProcess.start(t, { program: etcd! })
    await putMany(await clientOf(t, theirs), 20)
    await theirs.kill()
    const { wal, snap, db } = dataPaths(theirs.dataDir)
    const segment = systemDisk.open(join(wal, '0000000000000000-0000000000000000.wal'), 'write')
    segment.writeAt(new Uint8Array(512), 1024)
    segment.close()
    const before = readFileSync(db)
    await assert.rejects(countStart({ dataDir: theirs.dataDir }), /had been committed/)
    assert.deepEqual(readdirSync(snap), ['db'])
    assert.ok(readFileSync(db).equals(before))
  },
)

void test('a read-only snapshot is restored, with a --wal-dir that names the usual place', async (t) => {
  const [source, dataDir] = [makeTempDir(t), makeTempDir(t)]
  await countStart({ dataDir: source })
  const snapshot = join(source, 'member', 'snap', 'db')
  chmodSync(snapshot, 0o444)
  const walDir = join(dataDir, 'member', 'wal')
  const [node = '', ...utl] = ourUtlCommand()
  const flags = ['--skip-hash-check', `--data-dir=${dataDir}`, `--wal-dir=${walDir}`]
  const { status, stderr } = spawnSync(node, [...utl, 'snapshot', 'restore', snapshot, ...flags], {
    encoding: 'utf8',
  })
  assert.equal(status, 0, stderr)
  assert.deepEqual(readdirSync(dataDir), ['member'])
  assert.equal(statSync(join(dataDir, 'member', 'snap', 'db')).mode & 0o777, 0o600)
  assert.equal(await countStart({ dataDir, walDir }), 2)
})

const NAMESPACE = ['--user', '--map-root-user', '--mount']
const canMount = spawnSync('unshare', [...NAMESPACE, 'true']).status === 0

void test(
  'volumes are mounted below a read-only directory, for a user without a name or privileges',
  { skip: skipWithout(canMount, 'the permission to create namespaces') },
  async (t) => {
    const [root, volumes] = [makeTempDir(t), makeTempDir(t)]
    const mounts = { data: 'data', snap: 'data/member/snap', wal: 'wal', recovered: 'recovered' }
    for (const name of Object.keys(mounts)) mkdirSync(join(volumes, name))
    for (const name of ['snap', 'wal']) mkdirSync(join(volumes, name, 'lost+found'), 0o000)
    const steps = [
      `mount -t tmpfs none ${root}`,
      ...Object.entries(mounts).map(
        ([name, at]) => `mkdir -p ${root}/${at} && mount --bind ${volumes}/${name} ${root}/${at}`,
      ),
      `mount -o remount,bind,ro ${root}`,
      'exec unshare --map-user=1000680000 --map-group=1000680000 "$@"',
    ]
    const inPod = [...NAMESPACE, 'sh', '-c', steps.join(' && '), 'sh']
    const program = { ...ourServer(), command: ['unshare', ...inPod, ...ourServer().command] }
    const [dataDir, walFlag] = [join(root, 'data'), `--wal-dir=${join(root, 'wal')}`]
    const server = await ServerProcess.start(t, { program, dataDir, flags: [walFlag] })
    await putMany(await clientOf(t, server), 5)
    await server.kill()

    const recover = ['recover', dataDir, walFlag, `--data-dir=${join(root, 'recovered')}`, '--yes']
    const { status, stderr } = spawnSync('unshare', [...inPod, ...ourUtlCommand(), ...recover], {
      encoding: 'utf8',
    })
    assert.equal(status, 0, stderr)
    assert.deepEqual(readdirSync(join(volumes, 'recovered')), ['member'])

    await server.start()
    await checkMany(await clientOf(t, server), 5)
  },
)
