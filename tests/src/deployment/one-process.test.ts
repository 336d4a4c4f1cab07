// One data directory, one process: members of this project and of etcd exclude each other, also from different containers.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, readdirSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { startMember } from '@etcd-ts/server'
import {
  ServerProcess,
  type ServerProgram,
  findEtcd,
  makeTempDir,
  ourServer,
  ourUtlCommand,
  skipWithout,
} from '@etcd-ts/testkit'
import { checkMany, clientOf, putMany } from '../crash/written-server.ts'

const WAITING = /another process holds the data directory/
/** Runs a program that sees no other process, like one in a container. */
const CONTAINER = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--kill-child', '--mount-proc']
const hasContainers = spawnSync('unshare', [...CONTAINER.slice(1), 'true']).status === 0
const skipContainers = skipWithout(hasContainers, 'the permission to create namespaces')
const contained: ServerProgram = { ...ourServer(), command: [...CONTAINER, ...ourServer().command] }
const etcd = findEtcd('3.7')?.server
const skipEtcd = skipWithout(etcd, 'etcd 3.7')

void test(
  'a member and a tool in other containers leave the directory of a running etcd alone',
  { skip: skipContainers ?? skipEtcd },
  async (t) => {
    const flags = [`--wal-dir=${join(makeTempDir(t), 'wal')}`]
    const theirs = await ServerProcess.start(t, { program: etcd!, flags })
    // The tool does not open the WAL, so only the database lock can stop it.
    const defrag = [...CONTAINER.slice(1), ...ourUtlCommand(), 'defrag', `--data-dir=${theirs.dataDir}`]
    assert.match(
      spawnSync('unshare', defrag, { encoding: 'utf8' }).stderr,
      /is in use: stop the member first/,
    )

    const ours = await ServerProcess.create(t, { program: contained, dataDir: theirs.dataDir, flags })
    ours.spawn()
    await ours.log.waitFor(WAITING)
    await putMany(await clientOf(t, theirs), 5)
    assert.ok(!existsSync(join(theirs.dataDir, 'member', 'snap', 'db.etcd')))
    await theirs.kill()
    await ours.log.waitFor(ours.program.readyLine)
    await checkMany(await clientOf(t, ours), 5)
  },
)

void test('etcd does not start on the log of a running member', { skip: skipEtcd }, async (t) => {
  const walDir = join(makeTempDir(t), 'wal')
  const ours = await startMember({ dataDir: makeTempDir(t), walDir })
  try {
    const theirs = await ServerProcess.create(t, { program: etcd!, flags: [`--wal-dir=${walDir}`] })
    theirs.spawn()
    await theirs.exit()
    assert.match(theirs.log.tail(), /file already locked/)
  } finally {
    await ours.close()
  }
})

void test('a member waits for an etcd that has the same --wal-dir', { skip: skipEtcd }, async (t) => {
  const flags = [`--wal-dir=${join(makeTempDir(t), 'wal')}`]
  await ServerProcess.start(t, { program: etcd!, flags })
  const ours = await ServerProcess.create(t, { flags })
  ours.spawn()
  await ours.log.waitFor(WAITING)
})

void test(
  'a paused member keeps its directory from one in another container',
  { skip: skipContainers },
  async (t) => {
    const first = await ServerProcess.start(t)
    first.pause()
    while (!/\) T /.test(readFileSync(`/proc/${first.pid}/stat`, 'latin1'))) await new Promise(setImmediate)
    // As if the pause had lasted for years.
    const member = join(first.dataDir, 'member')
    for (const name of readdirSync(member)) utimesSync(join(member, name), 1e9, 1e9)
    const second = await ServerProcess.create(t, { program: contained, dataDir: first.dataDir })
    second.spawn()
    await second.log.waitFor(WAITING)
    first.resume()
    await putMany(await clientOf(t, first), 5)
    await first.kill()
    await second.log.waitFor(second.program.readyLine)
    await checkMany(await clientOf(t, second), 5)
  },
)

void test('two members in one process share neither a data directory nor a --wal-dir', async (t) => {
  const [dataDir, walDir] = [makeTempDir(t), join(makeTempDir(t), 'wal')]
  const first = await startMember({ dataDir, walDir })
  try {
    for (const options of [{ dataDir }, { dataDir: makeTempDir(t), walDir }]) {
      const started = startMember(options).then((member) => member.close())
      await assert.rejects(started, /is in use by this process/)
    }
  } finally {
    await first.close()
  }
  await (await startMember({ dataDir, walDir })).close()
})
