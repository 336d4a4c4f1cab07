// `etcdutl` on the data directories of stopped members, of this project and of etcd.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  type Scope,
  ServerProcess,
  freeAfter,
  makeTempDir,
  ourUtlCommand,
  tier,
} from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { runTool, runWell } from './run-tool.ts'

const { KVService, MaintenanceService } = etcdserverpb
const utl = ourUtlCommand()

function clientOf(scope: Scope, { endpoint }: ServerProcess): GrpcClient {
  const client = new GrpcClient(endpoint)
  freeAfter(scope, () => client.close())
  return client
}

async function fill(client: GrpcClient): Promise<void> {
  for (let i = 0; i < 200; i++) {
    await client.call(KVService.Put, { key: Buffer.from(`key ${i % 50}`), value: Buffer.alloc(5000, i) })
  }
  await client.call(KVService.DeleteRange, { key: Buffer.from('key 1'), rangeEnd: Buffer.from('key 4') })
  await client.call(KVService.Compact, { revision: 150n, physical: true })
}

interface Hash {
  readonly hash: number
  readonly hashRevision: number
  readonly compactRevision: number
}

/** A member's hash of its keys and their history. */
async function hashOf(client: GrpcClient): Promise<Hash> {
  const { hash, compactRevision, header } = await client.call(MaintenanceService.HashKV, { revision: 0n })
  return { hash, hashRevision: header?.revision ?? 0, compactRevision }
}

const databaseOf = ({ dataDir }: ServerProcess): string => join(dataDir, 'member', 'snap', 'db')

for (const { program, skip } of [
  { program: ours, skip: false },
  { program: real, skip: skipWithoutReal },
]) {
  void test(
    `a stopped member of ${program.title}: its hash, and its database without unused space`,
    { skip, ...tier('long', program === real) },
    async (t) => {
      // Each put is committed at once, because rows that are compacted before their commit leave no free pages.
      const server = await ServerProcess.start(t, { program, flags: ['--backend-batch-limit=1'] })
      const client = clientOf(t, server)
      await fill(client)
      const expected = await hashOf(client)
      await server.stop()
      const path = databaseOf(server)
      const hash = async (): Promise<unknown> => JSON.parse(await runWell(utl, 'hashkv', path, '-w', 'json'))
      assert.deepEqual(await hash(), expected)
      const before = statSync(path).size
      await runWell(utl, 'defrag', `--data-dir=${server.dataDir}`)
      assert.ok(statSync(path).size < before)
      assert.deepEqual(await hash(), expected)
      await server.start()
      assert.deepEqual(await hashOf(clientOf(t, server)), expected)
    },
  )
}

void test(
  'a member goes back to etcd, and returns',
  { skip: skipWithoutReal, ...tier('long') },
  async (t) => {
    const server = await ServerProcess.start(t, { flags: ['--cluster-version-max=3.4'] })
    const client = clientOf(t, server)
    await fill(client)
    const expected = await hashOf(client)
    const { header } = await client.call(KVService.Range, { key: Buffer.from('key 5') })
    await server.stop()
    const { flags } = server
    server.program = real
    server.flags = []
    await runWell(utl, 'migrate', `--data-dir=${server.dataDir}`, '--target-version=3.5')
    await server.start()
    const theirs = clientOf(t, server)
    assert.deepEqual(await hashOf(theirs), expected)
    const put = await theirs.call(KVService.Put, { key: Buffer.from('key 5'), value: Buffer.from('back') })
    assert.equal(put.header?.memberId, header?.memberId)
    await server.stop()
    server.program = ours
    server.flags = flags
    await server.start()
    const { kvs } = await clientOf(t, server).call(KVService.Range, { key: Buffer.from('key 5') })
    assert.equal(Buffer.from(kvs[0]?.value ?? []).toString(), 'back')
  },
)

void test('keys of API 2 are found wherever they are', async (t) => {
  const server = await ServerProcess.start(t, { flags: ['--enable-v2', '--snapshot-count=20'] })
  const check = (): ReturnType<typeof runTool> =>
    runTool(utl, 'check', 'v2store', `--data-dir=${server.dataDir}`)
  await server.stop()
  assert.equal((await check()).stdout, 'No custom content found in both v2store and WAL records.\n')
  await server.start()
  const put = (): Promise<Response> =>
    fetch(`${server.clientUrl}/v2/keys/key`, { method: 'PUT', body: new URLSearchParams({ value: '1' }) })
  await put()
  await server.stop()
  assert.equal((await check()).stderr, 'Error: detected custom v2 content in WAL records\n')
  await server.start()
  for (let i = 0; i < 30; i++) await put()
  await server.stop()
  assert.match((await check()).stderr, /^Error: detected custom (v2 )?content in (both )?v2store/)
})

void test('a release that cannot read the directory is refused, unless forced', async (t) => {
  const server = await ServerProcess.start(t)
  await server.stop()
  const migrate = (version: string, ...flags: string[]): ReturnType<typeof runTool> =>
    runTool(utl, 'migrate', `--data-dir=${server.dataDir}`, `--target-version=${version}`, ...flags)
  for (const [version, code, error] of [
    ['3', 128, 'wrong target version format, expected "X.Y", got "3"'],
    ['3.3', 128, 'target version "3.3" not supported. Minimal "3.4"'],
    ['3.99', 1, 'cannot create migration plan: version "3.99.0" is not supported'],
  ] as const) {
    assert.deepEqual(await migrate(version), { code, stdout: '', stderr: `Error: ${error}\n` })
  }
  assert.equal((await migrate('3.99', '--force')).code, 0)
})

void test('with --timeout, a member that is still running is waited for', async (t) => {
  const server = await ServerProcess.start(t)
  const directory = `--data-dir=${server.dataDir}`
  const patient = runWell(utl, 'defrag', directory, '--timeout=0')
  // This command starts after the other one, which is therefore waiting by the time this one exits.
  const { stderr } = await runTool(utl, 'defrag', directory, '--timeout=10ms')
  assert.match(stderr, /is in use: stop the member first/)
  await server.stop()
  await patient
})

void test("errors have etcd's words, and the log names the program", async (t) => {
  const file = join(makeTempDir(t, 'words'), 'file')
  writeFileSync(file, 'no database')
  const unset = 'Error: required flag(s) "data-dir" not set\n'
  for (const [words, code, error] of [
    [
      ['defrag', '--data-dir=no'],
      2,
      /^Error: cannot open database at (no\S+) \(open \1: no such file or directory\)$/m,
    ],
    [
      ['migrate', '--data-dir=no', '--target-version=3.6'],
      1,
      /^Error: open no\/member: no such file or directory$/m,
    ],
    [['check', 'v2store', '--data-dir=no'], 1, /^Error: open no\/member\/snap: no such file or directory$/m],
    [
      ['snapshot', 'restore', file, `--data-dir=${file}`],
      1,
      /^Error: data-dir ".*file" not empty or could not be read$/m,
    ],
    [
      ['snapshot', 'save', file],
      128,
      /^Command "save" is deprecated, .*\nError: In order to download snapshot use/,
    ],
    [['defrag'], 1, new RegExp(`^${unset}[^]*\\n${unset}$`.replaceAll(/[()]/g, '\\$&'))],
  ] as const) {
    const run = await runTool(utl, ...words)
    assert.match(run.stderr, error)
    assert.equal(run.code, code)
  }
  const [program = '', ...words] = utl
  const args = [...words, 'snapshot', 'restore', file, `--data-dir=${file}.etcd`]
  assert.match(
    spawnSync(program, args, { encoding: 'utf8' }).stderr,
    /^\{"level":"info",.*"caller":"etcdutl"/,
  )
})
