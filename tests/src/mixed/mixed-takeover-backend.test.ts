// etcd 3.6 and 3.7 keep the membership in the backend. Our server takes over their directories, and gives them back.
import assert from 'node:assert/strict'
import { copyFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { writeConsistentIndex } from '@etcd-ts/backend'
import { dataPaths, lastEntryOf, openLog, readLog, receivedDatabaseName } from '@etcd-ts/data-dir'
import { systemDisk } from '@etcd-ts/platform'
import {
  type ClusterMember,
  ClusterProcess,
  type EtcdRelease,
  ServerProcess,
  type ServerProgram,
  eventually,
  findEtcd,
  makeTempDir,
  ourUtlCommand,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { SnapshotStore } from '@etcd-ts/wal'
import { assertEqualPairs, ours } from '../common/mixed-programs.ts'
import { runTool, runWell } from '../ctl/run-tool.ts'
import { editRows, filesIn } from './stopped-directory.ts'

const { ClusterService, KVService } = etcdserverpb
const utl = ourUtlCommand()
const skip =
  skipWithout(findEtcd('3.4') && findEtcd('3.5') && findEtcd('3.6') && findEtcd('3.7'), 'etcd 3.4 to 3.7') ??
  false
const WAIT_MS = 60_000

function serverOf(release: EtcdRelease): ServerProgram {
  return findEtcd(release)!.server
}

async function startAs(server: ServerProcess, program: ServerProgram): Promise<void> {
  server.program = program
  await server.start()
}

async function giveBack(server: ServerProcess, release: EtcdRelease): Promise<void> {
  await server.stop()
  await runWell(utl, 'migrate', `--data-dir=${server.dataDir}`, `--target-version=${release}`)
  await startAs(server, serverOf(release))
}

async function clusterVersionOf({ clientUrl }: ServerProcess): Promise<string> {
  return ((await (await fetch(`${clientUrl}/version`)).json()) as { etcdcluster: string }).etcdcluster
}

async function write(cluster: ClusterProcess, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await cluster.call(KVService.Put, { key: Buffer.from(`key ${i}`) })
}

async function assertAgree(cluster: ClusterProcess): Promise<void> {
  await write(cluster, 1)
  await assertEqualPairs(cluster)
  await cluster.assertEqualHashes()
  const listOf = async ({ grpc }: ClusterMember): Promise<unknown> =>
    (await grpc.call(ClusterService.MemberList, {})).members
  const [first, ...others] = await Promise.all(cluster.members.filter(({ isVoter }) => isVoter).map(listOf))
  for (const list of others) assert.deepEqual(list, first)
}

const long = { skip, ...tier('long') }

void test('members of etcd 3.7 are taken over without a usable .snap file', long, async (t) => {
  const flags = ['--strict-reconfig-check=false', '--snapshot-count=20', '--snapshot-catchup-entries=5']
  const cluster = await ClusterProcess.start(t, { program: serverOf('3.7'), flags })
  const [member, other] = (await cluster.followers()) as [ClusterMember, ClusterMember]
  const paths = dataPaths(member.server.dataDir)

  await t.test('a voter that crashed while it installed a snapshot', async () => {
    await member.kill()
    const old = join(makeTempDir(t, 'old'), 'db')
    copyFileSync(paths.db, old)
    await write(cluster, 120)
    await member.start()
    await member.receivedSnapshot()
    await cluster.settled()
    await member.stop()
    const { snapshotIndex } = readLog(systemDisk, paths)
    renameSync(paths.db, join(paths.snap, receivedDatabaseName(snapshotIndex)))
    copyFileSync(old, paths.db)
    for (const path of filesIn(paths.snap, '.snap')) rmSync(path)
    await startAs(member.server, ours)
    await assertAgree(cluster)
  })

  await t.test('a voter whose .snap file already lists a member that a later entry adds', async () => {
    const { dataDir } = other.server
    await other.stop()
    other.server.flags = [...flags, '--snapshot-count=10000']
    await other.start()
    const { snapshot } = readLog(systemDisk, dataPaths(dataDir))
    const learner = await cluster.join({ program: serverOf('3.7'), learner: true })
    await learner.receivedSnapshot()
    await cluster.settled()
    await other.stop()
    // The learner's first snapshot is the one that it received.
    const { data } = readLog(systemDisk, dataPaths(learner.server.dataDir)).snapshot!
    await new SnapshotStore(systemDisk, dataPaths(dataDir).snap).save({ ...snapshot, data })
    await startAs(other.server, ours)
    // The learner receives this only if the new leader has it in its Raft configuration.
    await cluster.moveLeader(other)
    await assertAgree(cluster)
  })

  await t.test('a voter goes back', async () => {
    await giveBack(member.server, '3.7')
    await assertAgree(cluster)
  })

  await t.test('a survivor becomes a new cluster', async () => {
    await cluster.kill()
    member.server.flags = ['--force-new-cluster']
    await startAs(member.server, ours)
    await member.kill()
    member.server.flags = []
    await member.start()
    const { members } = await cluster.call(ClusterService.MemberList, {})
    assert.deepEqual(
      members.map(({ ID }) => ID),
      [member.id],
    )
  })
})

void test(
  'a sole member keeps the version of a restored cluster, and goes back to any release',
  { skip },
  async (t) => {
    const { server: program, etcdctl, etcdutl } = findEtcd('3.7')!
    const server = await ServerProcess.start(t, { program })
    const ctl = (...args: string[]): Promise<string> =>
      runWell([etcdctl, `--endpoints=${server.endpoint}`], ...args)
    await ctl('put', 'key', 'value')
    await eventually(
      'the storage version',
      WAIT_MS,
      async () => (await ctl('endpoint', 'status')).includes('3.7.0') || undefined,
    )
    const file = join(makeTempDir(t, 'saved'), 'snapshot.db')
    await ctl('snapshot', 'save', file)
    const restore = async (tool: readonly string[]): Promise<void> => {
      await server.stop()
      rmSync(server.dataDir, { recursive: true })
      const names = [
        '--name=m1',
        `--initial-advertise-peer-urls=${server.peerUrl}`,
        `--initial-cluster=m1=${server.peerUrl}`,
      ]
      await runWell(tool, 'snapshot', 'restore', file, `--data-dir=${server.dataDir}`, ...names)
    }
    const assertRuns = async (version: string): Promise<void> => {
      assert.equal(await ctl('get', 'key'), 'key\nvalue\n')
      await eventually(
        `version ${version}`,
        WAIT_MS,
        async () => (await clusterVersionOf(server)) === version || undefined,
      )
    }

    await restore([etcdutl])
    await startAs(server, ours)
    assert.equal(await clusterVersionOf(server), '3.7.0')
    await giveBack(server, '3.4')
    await assertRuns('3.4.0')

    await restore(utl)
    await startAs(server, serverOf('3.6'))
    await assertRuns('3.6.0')
  },
)

void test(
  'etcd finds neither a newer version nor overwritten entries in a migrated log',
  { skip },
  async (t) => {
    const server = await ServerProcess.start(t, { flags: ['--cluster-version-max=3.7'] })
    await eventually(
      'version 3.7',
      WAIT_MS,
      async () => (await clusterVersionOf(server)) === '3.7.0' || undefined,
    )
    await server.stop()
    await runWell(utl, 'migrate', `--data-dir=${server.dataDir}`, '--target-version=3.7')

    // A new leader has replaced three writes with one entry, which lowers the version of the last snapshot.
    const log = openLog(systemDisk, dataPaths(server.dataDir))
    const { index, term } = lastEntryOf(log)
    const { InternalRaftRequest } = etcdserverpb
    const put = InternalRaftRequest.encode({ header: { ID: 1n }, put: { key: Buffer.from('lost') } })
    const lower = InternalRaftRequest.encode({ clusterVersionSet: { ver: '3.5.0' } })
    const last = { index: index + 1, term: term + 1 }
    log.wal.append(
      undefined,
      [1, 2, 3].map((i) => ({ type: 0, index: index + i, term, data: put })),
    )
    log.wal.append({ term: last.term, vote: 0n, commit: last.index }, [{ type: 0, ...last, data: lower }])
    await log.wal.close()
    await editRows(server.dataDir, (rows) => {
      writeConsistentIndex(rows, last)
      rows.put('cluster', Buffer.from('clusterVersion'), Buffer.from('3.5.0'))
    })

    await runWell(utl, 'migrate', `--data-dir=${server.dataDir}`, '--target-version=3.5')
    server.flags = []
    await startAs(server, serverOf('3.5'))
    assert.equal(
      await runWell([findEtcd('3.5')!.etcdctl, `--endpoints=${server.endpoint}`], 'get', 'lost'),
      '',
    )
  },
)

void test('v2 keys keep a member from etcd 3.6, but their entries in the log do not', { skip }, async (t) => {
  const server = await ServerProcess.start(t)
  const url = `${server.clientUrl}/v2/keys/key`
  assert.equal((await fetch(url, { method: 'PUT', body: new URLSearchParams({ value: '1' }) })).status, 201)
  await server.stop()
  const { stderr } = await runTool(utl, 'migrate', `--data-dir=${server.dataDir}`, '--target-version=3.6')
  assert.match(stderr, /the member has v2 keys, users or roles: delete them first/)
  await server.start()
  assert.equal((await fetch(url, { method: 'DELETE' })).status, 200)
  await giveBack(server, '3.6')
  await runWell([findEtcd('3.6')!.etcdctl, `--endpoints=${server.endpoint}`], 'put', 'key', 'value')
})
