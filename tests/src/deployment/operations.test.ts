// The procedures of docs/operations/: their commands are run as they stand there, against three members with other addresses.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { test, type TestContext, type TestOptions } from 'node:test'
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
  hexOfId,
  reservePorts,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { skipWithoutOpenssl } from './openssl.ts'
import { EXCLUDED, blocks, stepsOf } from './operations-blocks.ts'
import { forMember, repeat, startAs, startEach, translate, type } from './operations-shell.ts'

const { AlarmAction, AlarmType, ClusterService, KVService, MaintenanceService } = etcdserverpb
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

/** Three members that have all applied a put of `pair`. */
async function exampleCluster(t: Scope, flags: readonly string[] = []) {
  const cluster = await ClusterProcess.start(t, { flags })
  const { header } = await cluster.call(KVService.Put, pair)
  await cluster.settled()
  return {
    cluster,
    id: hexOfId(header!.clusterId),
    servers: serversOf(cluster),
    folder: makeTempDir(t, 'operations'),
  }
}

/** Runs a procedure's check, and asserts that the cluster consists of these voters, each with `pair`. */
async function assertWhole(t: Scope, check: string, servers: readonly ServerProcess[]): Promise<void> {
  await repeat(check, makeTempDir(t), servers)
  for (const server of servers) assert.equal(await valueOf(clientOf(t, server)), 'value')
  const { members } = await clientOf(t, servers[0]!).call(ClusterService.MemberList, {})
  assert.deepEqual(
    new Set(members.flatMap(({ isLearner, peerURLs }) => (isLearner ? [] : peerURLs))),
    new Set(servers.map(({ peerPort }) => `http://127.0.0.1:${peerPort}`)),
  )
}

procedure(
  'backup and restore',
  [...stepsOf('backup: Backup', 2), ...stepsOf('backup: Restore', 3)],
  async (t, save, verify, moveAside, restore, check) => {
    const { cluster, id, servers, folder } = await exampleCluster(t)
    await type(save, folder, servers)
    assert.match(await type(verify, folder, servers), /^\| +\w+ \| +2 \|/m)
    await cluster.call(KVService.DeleteRange, { key: pair.key })
    await cluster.kill()

    for (const n of [1, 2, 3]) await type(forMember(n, moveAside + restore), folder, servers)
    await cluster.start()
    await assertWhole(t, check, servers)
    const client = clientOf(t, servers[0]!)
    const { header } = await client.call(KVService.Range, { key: pair.key })
    assert.notEqual(hexOfId(header!.clusterId), id)
    // The bump is the multiple of a billion that the manual's token gives.
    assert.equal(header!.revision, 44_000_000_002)
    await assert.rejects(client.call(KVService.Range, { key: pair.key, revision: 2n }), /compacted/)
  },
)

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

procedure(
  'a failed member is replaced',
  stepsOf('clusters: Replacing a failed member', 5),
  async (t, remove, add, start, promote, check) => {
    const { cluster, servers, folder } = await exampleCluster(t, ['--strict-reconfig-check=false'])
    await servers[0]!.kill()
    await cluster.leader({ except: cluster.member('m1') })
    for (const step of [remove, add, 'rm -r m1.etcd']) await type(step, folder, servers)
    startAs(t, start, folder, servers)
    await repeat(promote, folder, servers.slice(1))
    await assertWhole(t, check, servers)
  },
)

procedure(
  'lost quorum',
  ['recovery: A corrupt disk', ...stepsOf('recovery: Lost quorum', 5)],
  async (t, verify, inspect, create, start, join, check) => {
    const { cluster, servers, folder } = await exampleCluster(t)
    await cluster.kill()
    for (const step of [verify, inspect, create, 'rm -r m2.etcd m3.etcd']) await type(step, folder, servers)
    startAs(t, start, folder, servers)
    const client = clientOf(t, servers[0]!)
    assert.equal(await eventually('a response', 120_000, () => valueOf(client)), 'value')
    for (const n of [2, 3]) startAs(t, forMember(n, join), folder, servers)
    await assertWhole(t, check, servers)
  },
)

procedure(
  'a recovery in place',
  stepsOf('recovery: Replacing a cluster in place', 2),
  async (t, start, check) => {
    const { cluster, id, servers, folder } = await exampleCluster(t)
    await cluster.kill()
    await type('rm -r m2.etcd m3.etcd', folder, servers)
    startEach(t, start.replace(/(?<=--replace-cluster )\w+/, id), folder, servers)
    await assertWhole(t, check, servers)
  },
  tier('long'),
)

procedure(
  'one of two sites is lost, and returns',
  ['sites: Two equal sites', ...stepsOf('sites: Recovering a site', 4)],
  async (t, start, inspect, recover, check, countVoters) => {
    const servers = serversOf(await ClusterProcess.create(t, { size: 4 }))
    const folder = makeTempDir(t, 'operations')
    const startAll = (text: string, ...ns: number[]) =>
      ns.map((n) =>
        startAs(t, forMember(n, text).replace(/(?<=--site )A/, n < 3 ? 'A' : 'B'), folder, servers),
      )
    const fourVoters = `test $(${countVoters}) = 4\netcdctl endpoint health --cluster`
    const stops = startAll(start, 1, 2, 3, 4)
    await repeat(fourVoters, folder, servers)
    const { header } = await clientOf(t, servers[0]!).call(KVService.Put, pair)
    assert.match(
      await type('etcdctl doctor || test $? = 6', folder, servers),
      /^ {2}B \(m3 and m4\): writes stop until you recover; the other voters together have every/m,
    )
    await Promise.all(stops.map((stop) => stop()))

    await type(inspect, folder, servers)
    const recovered = startAll(
      recover.replace(/(?<=--replace-cluster )\w+/, hexOfId(header!.clusterId)),
      3,
      4,
    )
    await repeat(check, folder, servers)
    await type('rm -r m1.etcd m2.etcd', folder, servers)
    startAll(start, 1, 2)
    await assertWhole(t, fourVoters, servers)
    await Promise.all(recovered.map((stop) => stop()))
    startAll(start, 3, 4)
    await assertWhole(t, fourVoters, servers)
  },
  tier('long'),
)

procedure(
  'two clusters are saved and compared',
  stepsOf('troubleshooting: Two clusters', 2),
  async (t, save, compare) => {
    const servers = [await ServerProcess.start(t), await ServerProcess.start(t)]
    const folder = makeTempDir(t, 'operations')
    await clientOf(t, servers[0]!).call(KVService.Put, pair)
    await type(`${save}test -s alone.db -a -s others.db`, folder, servers)
    assert.match(await type(compare, folder, servers), /^\+ "?key/m)
    assert.equal(await valueOf(clientOf(t, servers[1]!)), '')
  },
)

procedure(
  'a tie-breaker at a third site',
  ['clusters: Bootstrapping', 'sites: A third site'],
  async (t, near, far) => {
    const servers = serversOf(await ClusterProcess.create(t))
    const folder = makeTempDir(t, 'operations')
    for (const text of [near, forMember(2, near), far]) startAs(t, text, folder, servers)
    assert.match(await repeat('etcdctl doctor -w json', folder, servers), /"name":"m3"[^}]*"leaderRank":1/)
  },
  tier('long'),
)

procedure(
  'a standby stays a learner while a voter is replaced, and takes over',
  [...stepsOf('clusters: Replacing a failed member', 4), ...stepsOf('sites: A standby', 2)],
  async (t, remove, add, start, promote, failOver, leave) => {
    const { cluster, folder } = await exampleCluster(t, ['--max-learners=2'])
    const standby = await cluster.join({ learner: true })
    const servers = serversOf(cluster)
    await servers[0]!.kill()
    await cluster.leader({ except: cluster.member('m1') })
    await repeat(remove, folder, servers)
    // Unlike the output on the page, this one lists four members.
    assert.match(await repeat(`${add}rm -r m1.etcd`, folder, servers), /^ETCD_INITIAL_CLUSTER=.*m4=/m)
    const stop = startAs(t, start, folder, servers)
    await repeat(promote, folder, servers.slice(1, 3))
    await assertWhole(t, 'etcdctl endpoint health', servers.slice(0, 3))
    await cluster.settled()
    assert.equal((await standby.status()).isLearner, true)

    await Promise.all([stop(), cluster.kill()])
    startAs(t, failOver, folder, servers)
    await repeat(leave, folder, servers)
    await assertWhole(t, 'test $(etcdctl member list | wc -l) = 1', [standby.server])
  },
  tier('long'),
)

procedure(
  'one member moves',
  stepsOf('moving: One member at a time', 3),
  async (t, update, start, check) => {
    const { servers, folder } = await exampleCluster(t)
    const moved = serversOf(await ClusterProcess.create(t))
    await servers[0]!.stop()
    await type(update, folder, [...servers, ...moved])
    startAs(t, start, folder, [...servers, ...moved])
    await assertWhole(t, check, servers.with(0, moved[0]!))
  },
  tier('long'),
)

procedure(
  'all members move',
  stepsOf('moving: All members at once', 6),
  async (t, inspect, create, start, update, join, check) => {
    const { cluster, servers, folder } = await exampleCluster(t)
    const moved = serversOf(await ClusterProcess.create(t))
    const all = [...servers, ...moved]
    await cluster.kill()
    for (const step of [inspect, create, 'rm -r m2.etcd m3.etcd']) await type(step, folder, all)
    startAs(t, start, folder, all)
    await repeat('etcdctl endpoint health', folder, [moved[0]!])
    await type(update, folder, all)
    for (const n of [2, 3]) startAs(t, forMember(n, join), folder, all)
    await assertWhole(t, check, moved)
  },
  tier('long'),
)

procedure(
  "root's password is reset",
  stepsOf("security: Resetting root's password", 3),
  async (t, certificate, start, change) => {
    const { servers, folder } = await exampleCluster(t)
    const paste = (text: string): Promise<string> => type(text, folder, servers)
    await paste('etcdctl user add root:lost\netcdctl user grant-role root root\netcdctl auth enable')
    await paste(certificate)
    const port = String(await reservePorts(t, 1))
    await servers[0]!.stop()
    const stop = startAs(t, start.replace('12379', port), folder, servers)
    await repeat(`printf 'new\\nnew\\n' | ${change.replace('12379', port)}`, folder, servers)
    await stop()
    await servers[0]!.start()
    assert.equal(await paste('etcdctl --user root:new get key'), 'key\nvalue\n')
    await assert.rejects(paste('etcdctl --user root:lost get key'), /authentication failed/)
  },
  { skip: skipWithoutOpenssl ?? skip, ...tier('long') },
)

procedure(
  'alarms, space and undo',
  [
    ...stepsOf('recovery: Data inconsistency', 2),
    'maintenance: Out of space',
    'maintenance: When the alarm stays',
    'backup: Undoing changes',
    'maintenance: Undoing a delete on a full store',
    'troubleshooting: Leaked leases',
    'troubleshooting: Troubleshooting',
  ],
  async (t, compare, corrupt, compact, disarm, undo, makeRoom, prune, doctor) => {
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
    await paste(compact)
    await paste(disarm)
    await client.call(KVService.Put, large)

    await client.call(MaintenanceService.Alarm, {
      action: AlarmAction.ACTIVATE,
      memberID,
      alarm: AlarmType.CORRUPT,
    })
    await assert.rejects(client.call(KVService.Put, pair), /corrupt cluster/)
    assert.match(await paste(compare), /Snapshot saved[^]*\/config\/color/)
    assert.match(await paste(corrupt), /alarm:CORRUPT/)
    await cluster.call(KVService.Put, pair)
  },
  tier('long'),
)

procedure(
  'a new cluster, its proxies, its v2 data and a fourth member',
  [
    ...stepsOf('clusters: Bootstrapping', 2),
    'migrating: From etcd',
    'proxies: TCP gateway',
    'proxies: gRPC proxy',
    'mixed-clusters: Deleting the v2 data',
    'clusters: Adding and removing members',
  ],
  async (t, bootstrap, check, checkMigrated, gateway, proxy, deleteV2, add) => {
    const servers = serversOf(await ClusterProcess.create(t))
    const folder = makeTempDir(t, 'operations')
    startEach(t, bootstrap, folder, servers)
    for (const text of [check, checkMigrated]) await repeat(text, folder, servers)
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
    await repeat(add, folder, four)
  },
  tier('long'),
)

procedure(
  'a cluster with TLS',
  ['tls: One member', ...stepsOf('tls: TLS in a cluster', 3)],
  async (t, ca, certificates, start, check) => {
    const servers = serversOf(await ClusterProcess.create(t))
    const folder = makeTempDir(t, 'operations')
    await type(
      (ca + certificates).replace(/^\$ /gm, '').replaceAll('10.0.0.$n', '127.0.0.1'),
      folder,
      servers,
    )
    startEach(t, start, folder, servers)
    await repeat(check, folder, servers)
  },
  { skip: skipWithoutOpenssl ?? skip, ...tier('long') },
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
