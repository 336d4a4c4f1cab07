// Saving, inspecting and restoring snapshots of running members, with our tools and with etcd's.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  GrpcClient,
  type Scope,
  ServerProcess,
  type ServerProgram,
  WriteLoad,
  eventually,
  findProgram,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
  tier,
} from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { runWell } from './run-tool.ts'

const { KVService, MaintenanceService, WatchService } = etcdserverpb
const ctl = ourCtlCommand()
const utl = ourUtlCommand()
const realCtl = [findProgram('etcdctl') ?? '']

interface Status {
  readonly hash: number
  readonly revision: number
  readonly totalKey: number
  readonly totalSize: number
}

async function statusOf(path: string, command = utl): Promise<Status> {
  return JSON.parse(await runWell(command, 'snapshot', 'status', path, '-w', 'json')) as Status
}

function clientOf(scope: Scope, { endpoint }: { readonly endpoint: string }): GrpcClient {
  const client = new GrpcClient(endpoint)
  freeAfter(scope, () => client.close())
  return client
}

async function hashAt(client: GrpcClient, revision: number): Promise<number> {
  const { hash } = await client.call(MaintenanceService.HashKV, { revision: BigInt(revision) })
  return hash
}

void test('every member saves a state that it really had, while clients write', tier('long'), async (t) => {
  const cluster = await ClusterProcess.start(t, { flags: ['--strict-reconfig-check=false'] })
  await cluster.join({ learner: true })
  const load = WriteLoad.start(t, { endpoints: () => cluster.endpoints.slice(0, 3) })
  const folder = makeTempDir(t, 'snapshots')
  for (const { name, endpoint } of cluster.members) {
    await load.progress(200)
    const path = join(folder, `${name}.db`)
    const printed = await runWell(ctl, `--endpoints=${endpoint}`, 'snapshot', 'save', path)
    assert.equal(printed, `Snapshot saved at ${path}\n`)
  }
  await load.stop()
  const reader = clientOf(t, cluster.members[0]!)
  for (const { name } of cluster.members) {
    const path = join(folder, `${name}.db`)
    const { revision } = await statusOf(path)
    assert.ok(revision > 200, `${revision}`)
    const [hash] = (await runWell(utl, 'hashkv', path)).split(', ')
    assert.equal(Number(hash), await hashAt(reader, revision), name)
  }
})

void test('the gateway sends the same file', async (t) => {
  const server = await ServerProcess.start(t)
  await clientOf(t, server).call(KVService.Put, { key: Buffer.from('key'), value: Buffer.alloc(300_000, 1) })
  const response = await fetch(`${server.clientUrl}/v3/maintenance/snapshot`, { method: 'POST', body: '{}' })
  const answers = (await response.text())
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { result: { remaining_bytes?: string; blob: string } }).result)
  const blobs = answers.map(({ blob }) => Buffer.from(blob, 'base64'))
  const digest = blobs.pop()
  const database = Buffer.concat(blobs)
  assert.deepEqual(digest, createHash('sha256').update(database).digest())
  assert.equal(Number(answers[0]?.remaining_bytes), database.length - blobs[0]!.length)
  assert.equal(answers.at(-1)?.remaining_bytes, undefined)
})

/** Restores a snapshot as one member, and starts a server on it. */
async function startRestored(
  t: Scope,
  {
    snapshot,
    command,
    program,
    flags = [],
  }: { snapshot: string; command: readonly string[]; program: ServerProgram; flags?: readonly string[] },
): Promise<ServerProcess> {
  const server = await ServerProcess.create(t, { program, dataDir: join(makeTempDir(t, 'restored'), 'data') })
  await runWell(
    command,
    'snapshot',
    'restore',
    snapshot,
    `--data-dir=${server.dataDir}`,
    '--name=m1',
    `--initial-cluster=m1=${server.peerUrl}`,
    `--initial-advertise-peer-urls=${server.peerUrl}`,
    ...flags,
  )
  await server.start()
  return server
}

for (const { title, source, saves, restores, target } of [
  { title: 'saved and restored here', source: ours, saves: ctl, restores: ctl, target: ours },
  { title: 'saved here, restored by etcd', source: ours, saves: ctl, restores: realCtl, target: real },
  {
    title: 'saved here, restored by etcd for ours',
    source: ours,
    saves: ctl,
    restores: realCtl,
    target: ours,
  },
  { title: 'saved by etcd, restored here', source: real, saves: realCtl, restores: utl, target: ours },
  { title: 'restored here for etcd', source: ours, saves: realCtl, restores: utl, target: real },
]) {
  const skip =
    [source, target].includes(real) || [saves, restores].includes(realCtl) ? skipWithoutReal : false
  const options = { skip, ...tier('long', (restores === realCtl) !== (target === real)) }
  void test(`a snapshot ${title} starts a cluster with the same keys`, options, async (t) => {
    const server = await ServerProcess.start(t, { program: source })
    const client = clientOf(t, server)
    for (let i = 0; i < 300; i++) {
      const value = Buffer.alloc(i === 7 ? 100_000 : i, i)
      await client.call(KVService.Put, { key: Buffer.from(`key ${i % 100}`), value })
    }
    const { header } = await client.call(KVService.DeleteRange, { key: Buffer.from('key 1') })
    const revision = header?.revision ?? 0
    const snapshot = join(makeTempDir(t, 'snapshot'), 'snap.db')
    await runWell(saves, `--endpoints=${server.endpoint}`, 'snapshot', 'save', snapshot)
    if (findProgram('etcdctl') !== undefined)
      assert.deepEqual(await statusOf(snapshot), await statusOf(snapshot, realCtl))

    const flags = restores === realCtl ? [] : ['--bump-revision=0']
    const restored = clientOf(
      t,
      await startRestored(t, { snapshot, command: restores, program: target, flags }),
    )
    assert.equal(await hashAt(restored, revision), await hashAt(client, revision))
    const put = await restored.call(KVService.Put, { key: Buffer.from('new'), value: Buffer.from('1') })
    assert.equal(put.header?.revision, revision + 1)
    assert.notEqual(put.header?.clusterId, header?.clusterId)
  })
}

void test(
  'three members restored from one file are a cluster, whose revisions tell old watchers of the restore',
  tier('long'),
  async (t) => {
    const source = await ServerProcess.start(t)
    const old = clientOf(t, source)
    await old.call(KVService.Put, { key: Buffer.from('key'), value: Buffer.from('value') })
    const snapshot = join(makeTempDir(t, 'snapshot'), 'snap.db')
    await runWell(ctl, `--endpoints=${source.endpoint}`, 'snapshot', 'save', snapshot)

    const cluster = await ClusterProcess.create(t, { token: 'again' })
    const urls = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
    for (const { name, peerUrl, server } of cluster.members) {
      const own = [
        `--name=${name}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--data-dir=${server.dataDir}`,
      ]
      const common = [`--initial-cluster=${urls}`, '--initial-cluster-token=again']
      const bump = ['--bump-revision=1000000', '--mark-compacted']
      await runWell(utl, 'snapshot', 'restore', snapshot, ...own, ...common, ...bump)
    }
    await cluster.start()
    const { kvs, header } = await cluster.call(KVService.Range, { key: Buffer.from('key') })
    assert.equal(Buffer.from(kvs[0]?.value ?? []).toString(), 'value')
    assert.equal(header?.revision, 1_000_002)
    assert.equal((await cluster.memberList()).length, 3)
    await cluster.assertEqualHashes()
    const { compactRevision } = await refusedWatch(t, cluster.members[0]!, 3n)
    assert.equal(compactRevision, 1_000_002)
  },
)

void test('a revision bump must leave room for writes', async (t) => {
  const server = await ServerProcess.start(t)
  const snapshot = join(makeTempDir(t, 'snapshot'), 'snap.db')
  await runWell(ctl, `--endpoints=${server.endpoint}`, 'snapshot', 'save', snapshot)
  await server.kill()
  rmSync(server.dataDir, { recursive: true })
  const restore = (bump: number): Promise<unknown> =>
    runWell(
      utl,
      'snapshot',
      'restore',
      snapshot,
      `--data-dir=${server.dataDir}`,
      `--bump-revision=${bump}`,
      '--mark-compacted',
    )
  await assert.rejects(restore(Number.MAX_SAFE_INTEGER), /is too high/)
  const highest = 2 ** 53 - 2 ** 48
  await restore(highest)
  await server.start()
  const client = clientOf(t, server)
  const key = Buffer.from('key')
  for (const value of ['old', 'new']) await client.call(KVService.Put, { key, value: Buffer.from(value) })
  const { kvs } = await client.call(KVService.Range, { key, revision: BigInt(highest + 1) })
  assert.deepEqual([Buffer.from(kvs[0]!.value).toString(), kvs[0]!.modRevision], ['old', highest + 1])
})

/** The response to a watch whose start revision is no longer available. */
function refusedWatch(
  t: Scope,
  member: { readonly endpoint: string },
  startRevision: bigint,
): Promise<etcdserverpb.WatchResponse> {
  return new Promise((resolve) => {
    const stream = clientOf(t, member).open(WatchService.Watch, (answer) => {
      if (answer.canceled) resolve(answer)
    })
    const value = { key: Buffer.from('key'), startRevision }
    stream.send({ requestUnion: { case: 'createRequest', value } })
  })
}

void test('empty members join one that was restored with their names, and get its keys', async (t) => {
  const source = await ServerProcess.start(t)
  await clientOf(t, source).call(KVService.Put, { key: Buffer.from('key') })
  const snapshot = join(makeTempDir(t, 'snapshot'), 'snap.db')
  await runWell(ctl, `--endpoints=${source.endpoint}`, 'snapshot', 'save', snapshot)

  const cluster = await ClusterProcess.create(t)
  const { name, peerUrl, server } = cluster.member('m1')
  await runWell(
    utl,
    'snapshot',
    'restore',
    snapshot,
    `--name=${name}`,
    `--data-dir=${server.dataDir}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${server.cluster!.initialCluster}`,
    `--initial-cluster-token=${cluster.token}`,
  )
  for (const empty of cluster.members.slice(1)) empty.server.flags = ['--initial-cluster-state=existing']
  // It cannot decide the cluster version without a quorum.
  const undecided = eventually('the restored member to respond', 120_000, async () => {
    const response = await fetch(`${peerUrl}/version`).catch(() => undefined)
    return (await response?.text())?.includes('not_decided') || undefined
  })
  await Promise.all([server.start(), undecided.then(() => cluster.start())])
  for (const { grpc } of cluster.members)
    assert.equal((await grpc.call(KVService.Range, { key: Buffer.from('key') })).count, 1)
})
