// Records a member of an etcd release for releases.test.ts: `node record.ts 3.6 PATH-OF-ETCD`. The script
// tests/releases/record builds the releases, and runs this for each. For our own formats, the path is the `bin/etcd` of a
// built checkout. `format-1` is etcd-ts at 482e875c, on Node 24. `format-2-4k` and its like are etcd-ts at 34dad2f2, on a host with
// pages of that size. `format-3` is etcd-ts at 1711570c, with a continuous backup by the etcdctl beside it. `format-4` is the same at c8d251f0, whose
// backups have the v2 store. Our own recordings
// stand for what users have stored, so a new format gets a new one, and none is ever replaced.
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { authpb, etcdserverpb } from '@etcd-ts/api'
import { Client, prefixEnd } from '@etcd-ts/client'
import {
  GrpcClient,
  ManualScope,
  type Scope,
  ServerProcess,
  eventually,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  repositoryRoot,
} from '@etcd-ts/testkit'
import { runWell } from '../ctl/run-tool.ts'
import { RunningCtl } from '../ctl/running-ctl.ts'
import { type BackupFacts, ada, backupFactsOf, factsOf, root, v2KeysOf } from './facts.ts'

/** Releases up to 3.5 have the v2 API. */
const LAST_MINOR_WITH_V2 = 5
/** One day, so that the lease still exists when a test starts the member. */
const LEASE_TTL = 86_400n

async function writeKeys(client: Client): Promise<void> {
  const put = (key: string, value: string, lease = 0n): Promise<unknown> =>
    client.kv.put({ key: Buffer.from(key), value: Buffer.from(value), lease })
  await put('app/color', 'blue')
  await put('app/gone', 'one')
  await put('app/color', 'green')
  await client.kv.deleteRange({ key: Buffer.from('app/gone') })
  await client.kv.compact({ revision: 4n, physical: true })
  await put('app/gone', 'two')
  await put('app/color', 'red')
  await client.kv.deleteRange({ key: Buffer.from('app/gone') })
  const { ID } = await client.lease.grant({ ID: 7001n, TTL: LEASE_TTL })
  await put('session', 'alice', ID)
  const both = ['first', 'second'].map((key) => ({
    request: { case: 'requestPut' as const, value: { key: Buffer.from(key), value: Buffer.from('both') } },
  }))
  await client.kv.txn({ success: both })
  await put('other', '1')
}

/** Writes the keys after the snapshot of a continuous backup, so that they are in its change files. */
async function writeKeysToBackup(
  scope: Scope,
  write: () => Promise<void>,
  etcdctl: readonly string[],
  directory: string,
): Promise<BackupFacts> {
  const backup = new RunningCtl(scope, etcdctl, ['snapshot', 'save', '--every=1h', directory])
  await backup.printed('Snapshot saved at')
  await write()
  const written = new Date().toISOString()
  await eventually('the last change in the backup', 60_000, async () => {
    return (await backupFactsOf(directory)).time > written || undefined
  })
  await backup.end('SIGTERM')
  return backupFactsOf(directory)
}

async function writeV2Keys({ clientUrl }: ServerProcess): Promise<void> {
  for (const [path, value] of [
    ['message', 'hello'],
    ['shop/apple', 'red'],
    ['message', 'bye'],
  ] as const) {
    const body = new URLSearchParams({ value })
    const { ok, status } = await fetch(`${clientUrl}/v2/keys/${path}`, { method: 'PUT', body })
    if (!ok) throw new Error(`${path}: status ${status}`)
  }
}

async function raiseAlarm(scope: Scope, { endpoint }: ServerProcess): Promise<void> {
  const client = new GrpcClient(endpoint)
  freeAfter(scope, () => client.close())
  const { MaintenanceService, AlarmAction, AlarmType } = etcdserverpb
  const { header } = await client.call(MaintenanceService.Status, {})
  const alarm = { memberID: header?.memberId ?? 0n, alarm: AlarmType.NOSPACE }
  await client.call(MaintenanceService.Alarm, { action: AlarmAction.ACTIVATE, ...alarm })
}

async function addUsers({ auth }: Client): Promise<void> {
  const key = Buffer.from('app/')
  const perm = { permType: authpb.PermissionType.READWRITE, key, rangeEnd: prefixEnd(key) }
  for (const { user, role } of [
    { user: root, role: 'root' },
    { user: ada, role: 'app' },
  ]) {
    await auth.userAdd({ ...user, options: { noPassword: false } })
    await auth.roleAdd({ name: role })
    await auth.userGrantRole({ user: user.name, role })
  }
  await auth.roleGrantPermission({ name: 'app', perm })
  await auth.authEnable()
}

async function record(scope: Scope, release: string, path: string): Promise<void> {
  const folder = makeTempDir(scope, 'record')
  const hasV2 = Number(release.split('.')[1]) <= LAST_MINOR_WITH_V2 || release.startsWith('format')
  const server = await ServerProcess.start(scope, {
    program: {
      title: `etcd ${release}`,
      command: [path],
      readyLine: /enabled capabilities for version|ready to serve client requests/,
    },
    dataDir: join(folder, 'data'),
    // A short log, so that the directory has a snapshot and entries after it.
    flags: ['--snapshot-count=10', ...(hasV2 ? ['--enable-v2'] : [])],
  })
  if (hasV2) await writeV2Keys(server)
  const client = await Client.connect({ endpoints: [server.endpoint] })
  freeAfter(scope, () => client.close())
  const packed = join(folder, 'packed')
  mkdirSync(packed)
  const isCurrent = /^format-(?!1$|2-)/.test(release)
  const etcdctl = [
    ...(isCurrent ? [join(dirname(path), 'etcdctl')] : ourCtlCommand()),
    `--endpoints=${server.endpoint}`,
  ]
  const writeBoth = async (): Promise<void> => {
    await writeKeys(client)
    await writeV2Keys(server)
  }
  const backup = isCurrent
    ? await writeKeysToBackup(scope, writeBoth, etcdctl, join(packed, 'backup'))
    : await writeKeys(client)
  await raiseAlarm(scope, server)
  // That build has neither authentication nor `snapshot save`.
  const isFirst = release === 'format-1'
  if (!isFirst) await addUsers(client)
  const facts = {
    ...(await factsOf(scope, server, { hasAuth: !isFirst })),
    ...(hasV2 && { v2: await v2KeysOf(server) }),
    backup,
  }
  const user = `--user=${root.name}:${root.password}`
  if (!isFirst) await runWell(etcdctl, user, 'snapshot', 'save', join(packed, 'snapshot.db'))
  await server.stop()
  const target = join(repositoryRoot, 'tests', 'releases')
  mkdirSync(target, { recursive: true })
  writeFileSync(join(target, `${release}.json`), `${JSON.stringify(facts, undefined, 2)}\n`)
  // etcd preallocates 64 MB for its WAL. The copies are sparse files, so those zeros take no space.
  execFileSync('cp', ['--recursive', '--sparse=always', server.dataDir, packed])
  const archive = `--file=${join(target, release)}.tar.gz`
  execFileSync('tar', [
    '--create',
    '--sparse',
    '--gzip',
    archive,
    `--directory=${packed}`,
    ...readdirSync(packed),
  ])
}

const [release = '', path = ''] = process.argv.slice(2)
const scope = new ManualScope()
try {
  await record(scope, release, path)
} finally {
  await scope.end()
}
