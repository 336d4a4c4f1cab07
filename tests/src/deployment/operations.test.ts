// The procedures of docs/operations/: their commands are run as they stand there, against three members with other addresses.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { test, type TestContext, type TestOptions } from 'node:test'
import { promisify } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  GrpcClient,
  type Scope,
  ServerProcess,
  eventually,
  findProgram,
  freeAfter,
  makeTempDir,
  repositoryRoot,
  reservePorts,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { EXCLUDED, blocks } from './operations-blocks.ts'

const { AlarmAction, AlarmType, ClusterService, KVService, MaintenanceService } = etcdserverpb
const run = promisify(execFile)
const skip = skipWithout(findProgram('bash'), 'bash') ?? false

const covered = new Set(Object.values(EXCLUDED).flat())

/** Declares a test that runs the named blocks. */
function procedure(
  title: string,
  names: readonly string[],
  body: (t: TestContext, ...texts: string[]) => Promise<void>,
  options: TestOptions = {},
): void {
  for (const name of names) covered.add(name)
  void test(title, { skip, ...options }, (t) =>
    body(t, ...names.map((name) => blocks.find((block) => block.name === name)!.text)),
  )
}

function serversOf({ members }: ClusterProcess): ServerProcess[] {
  return members.map(({ server }) => server)
}

/** Commands of the page, in which `10.0.0.N` and `mN.etcd` stand for the members and their directories. */
function translate(text: string, members: readonly ServerProcess[]): string {
  return `PATH=${repositoryRoot}/bin:$PATH\n${text.replaceAll('bin/', '')}`
    .replace(/10\.0\.0\.(\d):(2379|2380)/g, (_, n: string, port: string) => {
      const { clientPort, peerPort } = members[Number(n) - 1]!
      return `127.0.0.1:${port === '2379' ? clientPort : peerPort}`
    })
    .replace(/\bm(\d)\.etcd\b/g, (_, n: string) => members[Number(n) - 1]!.dataDir)
}

async function type(text: string, folder: string, members: readonly ServerProcess[]): Promise<string> {
  const command = translate(text, members)
  const endpoints = members.slice(0, 3).map(({ clientPort }) => `http://127.0.0.1:${clientPort}`)
  const local = command.includes('--endpoints') ? {} : { ETCDCTL_ENDPOINTS: endpoints.join(',') }
  const env = { ...process.env, ...local }
  const { stdout } = await run('bash', ['--norc', '-euo', 'pipefail', '-c', command], { cwd: folder, env })
  return stdout
}

function clientOf(scope: Scope, { endpoint }: { readonly endpoint: string }): GrpcClient {
  const client = new GrpcClient(endpoint)
  freeAfter(scope, () => client.close())
  return client
}

const pair = { key: Buffer.from('key'), value: Buffer.from('value') }

async function valueOf(client: GrpcClient): Promise<string> {
  const { kvs } = await client.call(KVService.Range, { key: pair.key })
  return Buffer.from(kvs[0]?.value ?? []).toString()
}

procedure('backup and restore', ['backup: Backup', 'backup: Restore'], async (t, backup, restore) => {
  const folder = makeTempDir(t, 'operations')
  const old = await ClusterProcess.start(t)
  const { server } = old.member('m1')
  await clientOf(t, server).call(KVService.Put, pair)
  assert.match(await type(backup, folder, serversOf(old)), /^\| \w+ \| +2 \|/m)
  await old.kill()

  const cluster = await ClusterProcess.create(t, { token: 'etcd-cluster' })
  const servers = serversOf(cluster)
  for (const [i, { name }] of servers.entries()) {
    const own = restore
      .replace('--data-dir m1.etcd --name m1', `--data-dir m${i + 1}.etcd --name ${name}`)
      .replace('peer-urls http://10.0.0.1', `peer-urls http://10.0.0.${i + 1}`)
    await type(own, folder, servers)
  }
  await cluster.start()
  for (const member of cluster.members) assert.equal(await valueOf(clientOf(t, member)), 'value')
})

procedure(
  'a snapshot through pipes',
  ['backup: Pipes and compression'],
  async (t, pipes) => {
    const folder = makeTempDir(t, 'operations')
    const servers = serversOf(await ClusterProcess.start(t))
    await clientOf(t, servers[0]!).call(KVService.Put, pair)
    assert.match(await type(pipes, folder, servers), /^\w+, 2, /)
    const restored = await ServerProcess.start(t, { dataDir: `${folder}/restored.etcd` })
    assert.equal(await valueOf(clientOf(t, restored)), 'value')
  },
  { skip: skipWithout(findProgram('zstd'), 'zstd') ?? skip, ...tier('long') },
)

procedure(
  'listing, export and import',
  ['keys: Listing', 'keys: Export', 'keys: Import'],
  async (t, list, save, load) => {
    const folder = makeTempDir(t, 'operations')
    const cluster = await ClusterProcess.start(t)
    const paste = (text: string): Promise<string> => type(text, folder, serversOf(cluster))
    await cluster.call(KVService.Put, { key: Buffer.from('/config/a/b') })
    assert.match(await paste(list + save), /^\/config\/\n.*NAME\n +1 .*\n\/config\/a\/\n {2}b\n$/)
    const { header } = await cluster.call(KVService.Put, { key: Buffer.from('/config/c') })
    assert.equal(
      await paste(load.replace('--rev=12', `--rev=${header!.revision}`)),
      '- /config/c (modified after the export)\n'.repeat(2),
    )
    assert.equal(await paste('etcdctl ls /config/'), '/config/a/\n')
  },
  tier('long'),
)

procedure(
  'continuous backup',
  ['backup: Continuous backup', 'backup: Continuous backup 2', 'backup: Point-in-time recovery'],
  async (t, save, status, restore) => {
    const folder = makeTempDir(t, 'operations')
    const { server } = (await ClusterProcess.start(t)).member('m1')
    const client = clientOf(t, server)
    await client.call(KVService.Put, pair)
    const keeper = spawn('bash', ['--norc', '-c', translate(`exec ${save}`, [server])], {
      cwd: folder,
      stdio: 'ignore',
    })
    freeAfter(t, () => void keeper.kill('SIGKILL'))
    const saved = await eventually('a backup', 120_000, () =>
      type(status, folder, [server]).catch(() => undefined),
    )
    assert.match(saved, /^[\d.]+ seconds of changes would be lost now\n/)
    const time = new Date().toISOString()
    await client.call(KVService.Put, { key: pair.key, value: Buffer.from('mistake') })
    await eventually('the mistake in the backup', 120_000, async () => {
      return (await type(status, folder, [server])).includes(' to 3 (') || undefined
    })
    await server.kill()

    const restored = await ServerProcess.create(t)
    await type(restore.replace(/(?<=--time )\S+/, time), folder, [restored])
    await restored.start()
    assert.equal(await valueOf(clientOf(t, restored)), 'value')
  },
  tier('long'),
)

/** Runs commands, the last of which starts a server that runs until the test ends. */
function startAs(t: Scope, text: string, folder: string, members: readonly ServerProcess[]): void {
  const command = translate(text.replace(/^(bin\/)?etcd /m, 'exec $&'), members)
  const server = spawn('bash', ['--norc', '-euc', command], { cwd: folder, stdio: 'ignore' })
  freeAfter(t, () => void server.kill('SIGKILL'))
}

procedure(
  'a damaged member is replaced',
  ['clusters: Replacing a failed member', 'clusters: Replacing a failed member 2'],
  async (t, inCluster, onHost) => {
    const cluster = await ClusterProcess.start(t, { flags: ['--strict-reconfig-check=false'] })
    const servers = serversOf(cluster)
    const client = clientOf(t, servers[1]!)
    await client.call(KVService.Put, pair)
    await servers[0]!.kill()
    const folder = makeTempDir(t, 'operations')
    await type(inCluster, folder, servers)
    startAs(t, onHost, folder, servers)
    const joined = clientOf(t, servers[0]!)
    const { members } = await client.call(ClusterService.MemberList, { linearizable: true })
    const ID = members.find(({ isLearner }) => isLearner)!.ID
    await eventually('a vote', 120_000, () => client.call(ClusterService.MemberPromote, { ID }))
    assert.equal(await eventually('an answer', 120_000, () => valueOf(joined)), 'value')
  },
)

procedure(
  'lost quorum',
  ['recovery: A corrupt disk', 'recovery: Lost quorum', 'recovery: Lost quorum 2', 'recovery: Lost quorum 3'],
  async (t, check, look, begin, join) => {
    const cluster = await ClusterProcess.start(t)
    const servers = serversOf(cluster)
    await clientOf(t, servers[2]!).call(KVService.Put, pair)
    // Otherwise, m2 may be ahead of m1.
    await cluster.settled()
    await cluster.kill()
    const folder = makeTempDir(t, 'operations')
    assert.match(await type(check, folder, servers), /No corruption found/)
    startAs(t, look + begin, folder, servers)
    const client = clientOf(t, servers[0]!)
    assert.equal(await eventually('an answer', 120_000, () => valueOf(client)), 'value')
    startAs(t, join, folder, servers)
    const third = join
      .replace('--name m2', '--name m3')
      .replaceAll('urls http://10.0.0.2', 'urls http://10.0.0.3')
    startAs(t, third, makeTempDir(t, 'operations'), servers)
    await eventually('three voters', 120_000, async () => {
      const { members } = await client.call(ClusterService.MemberList, {})
      return members.filter(({ isLearner }) => !isLearner).length === 3 ? true : undefined
    })
  },
)

procedure(
  'alarms, space and undo',
  [
    'recovery: Data inconsistency',
    'maintenance: Out of space',
    'maintenance: When the alarm stays',
    'backup: Undoing changes',
    'maintenance: Undoing a delete on a full store',
    'troubleshooting: Leaked leases',
    'troubleshooting: Troubleshooting',
  ],
  async (t, corrupt, compact, disarm, undo, makeRoom, prune, doctor) => {
    const flags = [
      `--quota-backend-bytes=${2 * 1024 * 1024}`,
      '--auto-disarm-nospace=false',
      '--unsafe-no-fsync',
    ]
    const cluster = await ClusterProcess.start(t, { flags })
    const paste = (text: string): Promise<string> => type(text, makeTempDir(t), serversOf(cluster))
    const { grpc: client, id: memberID } = cluster.member('m1')
    assert.match(await paste(doctor), /Checked 3 members/)
    assert.match(await paste(prune), /0 leases revoked/)

    const key = Buffer.from('/config/color')
    const { header } = await client.call(KVService.Put, { key })
    for (const text of [undo, makeRoom]) {
      await client.call(KVService.DeleteRange, { key })
      assert.match(await paste(text.replaceAll('1200', String(header!.revision))), /1 key restored/)
    }

    const large = { key: pair.key, value: Buffer.alloc(300_000) }
    await assert.rejects(async () => {
      for (let i = 0; i < 1000; i++) await client.call(KVService.Put, large)
    }, /database space exceeded/)
    await paste(compact + disarm)
    await client.call(KVService.Put, large)

    await client.call(MaintenanceService.Alarm, {
      action: AlarmAction.ACTIVATE,
      memberID,
      alarm: AlarmType.CORRUPT,
    })
    await assert.rejects(client.call(KVService.Put, pair), /corrupt cluster/)
    assert.match(await paste(corrupt), /alarm:CORRUPT/)
    await cluster.call(KVService.Put, pair)
  },
  tier('long'),
)

/** Runs the command that starts m1 for each member. */
function startEach(t: Scope, text: string, folder: string, servers: readonly ServerProcess[]): void {
  for (const n of [1, 2, 3])
    startAs(
      t,
      text.replace(/(?<=--name m|--data-dir m|urls https?:\/\/10\.0\.0\.)1/g, String(n)),
      folder,
      servers,
    )
}

procedure(
  'a new cluster, its proxies, its v2 data and a fourth member',
  [
    'clusters: Bootstrapping',
    'proxies: TCP gateway',
    'proxies: gRPC proxy',
    'v2: Deleting the v2 data',
    'clusters: Adding and removing members',
  ],
  async (t, bootstrap, gateway, proxy, deleteV2, add) => {
    const servers = serversOf(await ClusterProcess.create(t))
    const folder = makeTempDir(t, 'operations')
    startEach(t, bootstrap, folder, servers)
    for (const text of [gateway, proxy]) {
      const [port] = await reservePorts(t, 1)
      const endpoint = `127.0.0.1:${port}`
      startAs(
        t,
        `${text.trim().replace('10.0.1.1:23790', endpoint)} --listen-addr=${endpoint}`,
        folder,
        servers,
      )
      const client = clientOf(t, { endpoint })
      await eventually('a write through the proxy', 120_000, () => client.call(KVService.Put, pair))
    }

    const v2 = [
      'set /NAME/key value',
      'role add NAME',
      'user add NAME:secret',
      'user add root:secret',
      'auth enable',
    ]
    await type(v2.map((command) => `ETCDCTL_API=2 etcdctl ${command}`).join('\n'), folder, servers)
    assert.match(
      await type(deleteV2.replace('--username root', '$&:secret'), folder, servers),
      /Role NAME removed/,
    )

    const four = [...servers, await ServerProcess.create(t)]
    // The members accept a change only once they have been connected for a few seconds.
    await eventually('a fourth member', 120_000, () => type(add, folder, four).catch(() => undefined))
  },
  tier('long'),
)

procedure(
  'a cluster with TLS',
  ['tls: One member', 'tls: TLS in a cluster', 'tls: TLS in a cluster 2'],
  async (t, ca, certificates, start) => {
    const servers = serversOf(await ClusterProcess.create(t))
    const folder = makeTempDir(t, 'operations')
    await type((ca + certificates).replace(/^\$ /gm, '').replaceAll('10.0.0.1', '127.0.0.1'), folder, servers)
    startEach(t, start, folder, servers)
    const health =
      'etcdctl --endpoints=https://10.0.0.1:2379 --cacert=ca.crt --cert=client.crt --key=client.key endpoint health --cluster'
    await eventually('healthy members', 120_000, () => type(health, folder, servers).catch(() => undefined))
  },
  { skip: skipWithout(findProgram('openssl'), 'openssl') ?? skip, ...tier('long') },
)

procedure(
  'back to etcd',
  ['migrating: Back to etcd'],
  async (t, migrate) => {
    const servers = serversOf(
      await ClusterProcess.start(t, { program: ours, flags: ['--cluster-version-max=3.4'] }),
    )
    const server = servers[0]!
    await clientOf(t, server).call(KVService.Put, pair)
    await server.stop()
    await type(migrate, makeTempDir(t), servers)
    server.program = real
    server.flags = []
    await server.start()
    const client = clientOf(t, server)
    assert.equal(await valueOf(client), 'value')
    const { version } = await client.call(MaintenanceService.Status, {})
    assert.match(version, /^3\./)
  },
  { skip: skip || skipWithoutReal, ...tier('long') },
)

void test('every block of commands is run here, or excluded with a reason in operations-blocks.ts', () => {
  assert.deepEqual(blocks.map(({ name }) => name).sort(), [...covered].sort())
})
