// The procedures of docs/operations/: their commands are run as they stand there, with other addresses.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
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
  skipWithout,
  skipLong,
} from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'

const { AlarmAction, AlarmType, ClusterService, KVService, MaintenanceService } = etcdserverpb
const directory = join(repositoryRoot, 'docs', 'operations')
const sections = readdirSync(directory)
  .filter((name) => name.endsWith('.md'))
  .flatMap((name) => readFileSync(join(directory, name), 'utf8').split(/^## /m))
const run = promisify(execFile)
const skip = skipWithout(findProgram('bash'), 'bash') ?? skipLong

/** The blocks of commands below a heading. */
function blocksOf(heading: string): string[] {
  const section = sections.find((text) => text.startsWith(`${heading}\n`))
  const blocks = [...(section ?? '').matchAll(/^```\n([\s\S]*?)^```$/gm)].map(([, block = '']) => block)
  assert.ok(blocks.length > 0, heading)
  return blocks
}

/** The commands below a heading. */
function commandsOf(heading: string): string {
  return blocksOf(heading).join('')
}

/** Commands of the page, in which `10.0.0.N` and `mN.etcd` stand for the members and their directories. */
function translate(text: string, members: readonly ServerProcess[]): string {
  return text
    .replaceAll('bin/', `${repositoryRoot}/bin/`)
    .replace(/10\.0\.0\.(\d):(2379|2380)/g, (_, n: string, port: string) => {
      const { clientPort, peerPort } = members[Number(n) - 1]!
      return `127.0.0.1:${port === '2379' ? clientPort : peerPort}`
    })
    .replace(/\bm(\d)\.etcd\b/g, (_, n: string) => members[Number(n) - 1]!.dataDir)
}

async function type(text: string, folder: string, members: readonly ServerProcess[]): Promise<string> {
  const command = translate(text, members)
  // Without --endpoints, etcdctl contacts the local member.
  const local = command.includes('--endpoints') ? {} : { ETCDCTL_ENDPOINTS: members[0]!.endpoint }
  const env = { ...process.env, ...local }
  const { stdout } = await run('bash', ['-euo', 'pipefail', '-c', command], { cwd: folder, env })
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

void test('backup and restore', { skip }, async (t) => {
  const folder = makeTempDir(t, 'operations')
  const server = await ServerProcess.start(t)
  await clientOf(t, server).call(KVService.Put, pair)
  assert.match(await type(commandsOf('Backup'), folder, [server]), /^\| \w+ \| +2 \|/m)
  await server.stop()

  const cluster = await ClusterProcess.create(t, { token: 'etcd-cluster' })
  const servers = cluster.members.map((member) => member.server)
  for (const [i, { name }] of servers.entries()) {
    const own = commandsOf('Restore')
      .replace('--data-dir m1.etcd --name m1', `--data-dir m${i + 1}.etcd --name ${name}`)
      .replace('peer-urls http://10.0.0.1', `peer-urls http://10.0.0.${i + 1}`)
    await type(own, folder, servers)
  }
  await cluster.start()
  for (const member of cluster.members) assert.equal(await valueOf(clientOf(t, member)), 'value')
})

void test('continuous backup', { skip }, async (t) => {
  const folder = makeTempDir(t, 'operations')
  const server = await ServerProcess.start(t)
  const client = clientOf(t, server)
  await client.call(KVService.Put, pair)
  const [save = '', status = '', restore = ''] = blocksOf('Continuous backup')
  const keeper = spawn('bash', ['-c', `exec ${translate(save, [server])}`], { cwd: folder, stdio: 'ignore' })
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
})

/** Runs commands, the last of which starts a server that runs until the test ends. */
function startAs(t: Scope, text: string, folder: string, members: readonly ServerProcess[]): void {
  const command = translate(text.replace(/^bin\/etcd /m, 'exec bin/etcd '), members)
  const server = spawn('bash', ['-euc', command], { cwd: folder, stdio: 'ignore' })
  freeAfter(t, () => void server.kill('SIGKILL'))
}

void test('a damaged member is replaced', { skip }, async (t) => {
  const cluster = await ClusterProcess.start(t, { flags: ['--strict-reconfig-check=false'] })
  const servers = cluster.members.map((member) => member.server)
  const client = clientOf(t, servers[1]!)
  await client.call(KVService.Put, pair)
  await servers[0]!.kill()
  const folder = makeTempDir(t, 'operations')
  const [inCluster = '', onHost = ''] = blocksOf('Replacing a failed member')
  await type(inCluster, folder, servers)
  startAs(t, onHost, folder, servers)
  const joined = clientOf(t, servers[0]!)
  const { members } = await client.call(ClusterService.MemberList, { linearizable: true })
  const ID = members.find(({ isLearner }) => isLearner)!.ID
  await eventually('a vote', 120_000, () => client.call(ClusterService.MemberPromote, { ID }))
  assert.equal(await eventually('an answer', 120_000, () => valueOf(joined)), 'value')
})

void test('lost quorum', { skip }, async (t) => {
  const cluster = await ClusterProcess.start(t)
  const servers = cluster.members.map((member) => member.server)
  await clientOf(t, servers[2]!).call(KVService.Put, pair)
  // Otherwise, m2 may be ahead of m1.
  await cluster.settled()
  await cluster.kill()
  const [look = '', begin = '', join = ''] = blocksOf('Lost quorum')
  const folder = makeTempDir(t, 'operations')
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
})

void test('different data', { skip }, async (t) => {
  const server = await ServerProcess.start(t)
  const client = clientOf(t, server)
  const { header } = await client.call(MaintenanceService.Status, {})
  const alarm = { memberID: header!.memberId, alarm: AlarmType.CORRUPT }
  await client.call(MaintenanceService.Alarm, { action: AlarmAction.ACTIVATE, ...alarm })
  await assert.rejects(client.call(KVService.Put, pair), /corrupt cluster/)
  assert.match(await type(commandsOf('Data inconsistency'), makeTempDir(t), [server]), /alarm:CORRUPT/)
  await client.call(KVService.Put, pair)
})

void test('out of space', { skip }, async (t) => {
  const server = await ServerProcess.start(t, {
    flags: [`--quota-backend-bytes=${2 * 1024 * 1024}`, '--auto-disarm-nospace=false'],
  })
  const client = clientOf(t, server)
  const large = { key: pair.key, value: Buffer.alloc(300_000) }
  await assert.rejects(async () => {
    for (let i = 0; i < 1000; i++) await client.call(KVService.Put, large)
  }, /database space exceeded/)
  await type(commandsOf('Out of space') + commandsOf('When the alarm stays'), makeTempDir(t), [server])
  await client.call(KVService.Put, large)
})

void test('back to etcd', { skip: skip || skipWithoutReal }, async (t) => {
  const server = await ServerProcess.start(t, { program: ours, flags: ['--cluster-version-max=3.4'] })
  await clientOf(t, server).call(KVService.Put, pair)
  await server.stop()
  await type(commandsOf('Back to etcd'), makeTempDir(t), [server])
  server.program = real
  server.flags = []
  await server.start()
  const client = clientOf(t, server)
  assert.equal(await valueOf(client), 'value')
  const { version } = await client.call(MaintenanceService.Status, {})
  assert.match(version, /^3\./)
})
