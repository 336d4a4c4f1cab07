/** Every kind of backup keeps the v2 store, and no restore gives an old revision or v2 index to a new change. */
import assert from 'node:assert/strict'
import { copyFileSync, readFileSync, readdirSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import {
  ServerProcess,
  eventually,
  findEtcd,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { backupFactsOf } from '../releases/facts.ts'
import { runTool, runWell } from './run-tool.ts'
import { RunningCtl } from './running-ctl.ts'

const utl = ourUtlCommand()
const ctlOf = ({ endpoint }: ServerProcess): string[] => [...ourCtlCommand(), `--endpoints=${endpoint}`]
const ROOT = { authorization: `Basic ${btoa('root:secret')}` }

interface Reply {
  readonly errorCode?: number
  readonly node?: { readonly value?: string; readonly modifiedIndex: number }
}

async function v2(
  { clientUrl }: ServerProcess,
  method: string,
  path: string,
  init: RequestInit = {},
): Promise<Reply> {
  const text = await (await fetch(`${clientUrl}/v2/${path}`, { method, ...init })).text()
  // The remaining TTL depends on the time of the request. The expiration does not.
  return JSON.parse(text || '{}', (name, value: unknown) => (name === 'ttl' ? undefined : value)) as Reply
}

const keysOf = (server: ServerProcess, init?: RequestInit): Promise<Reply> =>
  v2(server, 'GET', 'keys/?recursive=true&sorted=true', init)

async function protect(server: ServerProcess): Promise<void> {
  const headers = { 'content-type': 'application/json' }
  for (const user of ['root', 'ada'])
    await v2(server, 'PUT', `auth/users/${user}`, {
      headers,
      body: JSON.stringify({ user, password: 'secret' }),
    })
  await v2(server, 'PUT', 'auth/enable')
  await v2(server, 'DELETE', 'auth/roles/guest', { headers: ROOT })
}

async function restored(t: TestContext, ...args: string[]): Promise<ServerProcess> {
  const dataDir = join(makeTempDir(t, 'restored'), 'data')
  await runWell(utl, 'snapshot', 'restore', ...args, `--data-dir=${dataDir}`)
  return ServerProcess.start(t, { dataDir })
}

async function revisionOf(server: ServerProcess): Promise<number> {
  const output = await runWell(ctlOf(server), 'get', 'key', '-w', 'json')
  return (JSON.parse(output) as { header: { revision: number } }).header.revision
}

/** Checks that a client which saw `lost` as the key's last change is not misled. */
async function assertNoticed(server: ServerProcess, lost: Reply): Promise<void> {
  const index = lost.node!.modifiedIndex
  assert.ok((await v2(server, 'PUT', 'keys/color?value=new')).node!.modifiedIndex > index + 1)
  assert.equal((await v2(server, 'PUT', `keys/color?value=stale&prevIndex=${index}`)).errorCode, 101)
  assert.equal((await v2(server, 'GET', `keys/color?wait=true&waitIndex=${index + 1}`)).errorCode, 401)
}

void test('a snapshot has the v2 keys, and its restores and the recoveries reuse no revision or index', async (t) => {
  const server = await ServerProcess.start(t)
  const folder = makeTempDir(t)
  const [empty, file] = [join(folder, 'empty.db'), join(folder, 'snapshot.db')]
  await runWell(ctlOf(server), 'snapshot', 'save', empty)
  assert.ok(!readFileSync(empty).includes('v2store'))
  await v2(server, 'PUT', 'keys/color?value=blue')
  await v2(server, 'PUT', 'keys/shop/apple?value=%22%C3%A4%0A&ttl=3600')
  // More than one response of the stream.
  await v2(server, 'PUT', 'keys/large', { body: new URLSearchParams({ value: 'ä'.repeat(200_000) }) })
  const saved = await keysOf(server)
  await runWell(ctlOf(server), 'snapshot', 'save', file)
  const lost = await v2(server, 'PUT', 'keys/color?value=lost')
  const latest = await keysOf(server)
  await server.stop()

  let highest = 0
  const check = async (member: ServerProcess, expected: Reply): Promise<void> => {
    assert.deepEqual(await keysOf(member), expected)
    await assertNoticed(member, lost)
    const revision = await revisionOf(member)
    assert.ok(revision > highest + 1000, `revision ${revision} after ${highest}`)
    highest = revision
    await member.stop()
  }
  await check(await restored(t, file), saved)
  await check(await restored(t, empty), { action: 'get', node: { dir: true } } as object)
  for (const name of ['first', 'second']) {
    const dataDir = join(folder, name)
    await runWell(utl, 'recover', server.dataDir, `--data-dir=${dataDir}`, '--yes')
    await check(await ServerProcess.start(t, { dataDir }), latest)
  }
  const flags = ['--initial-cluster-state=auto', `--restore-from=${file}`]
  await check(await ServerProcess.start(t, { flags }), saved)
  const forced = await ServerProcess.start(t, { dataDir: server.dataDir, flags: ['--force-new-cluster'] })
  assert.deepEqual(await keysOf(forced), latest)

  truncateSync(file, readFileSync(file).indexOf('v2store\0') + 512)
  const target = `--data-dir=${join(folder, 'none')}`
  const { stderr } = await runTool(utl, 'snapshot', 'restore', file, '--skip-hash-check', target)
  assert.match(stderr, /lacks part of its v2 store/)
})

void test("a backup needs v2's root while only v2's authentication is enabled, and then v3's", async (t) => {
  const server = await ServerProcess.start(t)
  const folder = makeTempDir(t)
  const file = join(folder, 'snapshot.db')
  await v2(server, 'PUT', 'keys/color?value=blue')
  await protect(server)
  for (const user of [[], ['--user=root:wrong'], ['--user=ada:secret'], ['--user=nobody:secret']]) {
    const { code, stderr } = await runTool(ctlOf(server), ...user, 'snapshot', 'save', file)
    assert.notEqual(code, 0)
    assert.match(stderr, /a v2 user with the role root/)
  }
  const download = async (headers = {}): Promise<string> =>
    (
      await fetch(`${server.clientUrl}/v3/maintenance/snapshot`, { method: 'POST', body: '{}', headers })
    ).text()
  assert.match(await download(), /a v2 user with the role root/)
  assert.match(await download(ROOT), /"blob"/)
  const denied = new RunningCtl(t, ctlOf(server), ['snapshot', 'save', '--every=1h', join(folder, 'denied')])
  await eventually(
    'the poll to fail',
    60_000,
    () => /failed to poll.*the role root/.test(denied.stderr) || undefined,
  )
  await denied.end('SIGTERM')
  const backups = join(folder, 'backups')
  const backup = new RunningCtl(t, ctlOf(server), [
    '--user=root:secret',
    'snapshot',
    'save',
    '--every=1h',
    backups,
  ])
  await backup.printed('Snapshot saved at')
  await backup.end('SIGTERM')

  await runWell(ctlOf(server), 'user', 'add', 'root:other')
  await runWell(ctlOf(server), 'auth', 'enable')
  await runWell(ctlOf(server), '--user=root:other', 'snapshot', 'save', file)
  for (const source of [backups, file]) {
    const member = await restored(t, source)
    assert.equal((await keysOf(member)).errorCode, 110)
    assert.equal((await v2(member, 'GET', 'keys/color', { headers: ROOT })).node?.value, 'blue')
  }
})

void test('a continuous backup restores the v2 keys of a time, a revision and the latest state', async (t) => {
  const server = await ServerProcess.start(t)
  const folder = makeTempDir(t)
  const keep = (...flags: string[]) =>
    new RunningCtl(t, ctlOf(server), ['snapshot', 'save', ...flags, folder])
  const write = async (...requests: string[]): Promise<void> => {
    for (const request of requests) {
      const [method, path] = request.split(' ')
      assert.equal((await v2(server, method!, `keys/${path}`)).errorCode, undefined, request)
    }
  }
  /** @returns a time at which the backup had the present state */
  const saved = (): Promise<string> => {
    const now = new Date().toISOString()
    return eventually('the recovery point to advance', 60_000, async () => {
      const facts = await backupFactsOf(folder).catch(() => undefined)
      return facts !== undefined && facts.time > now ? facts.time : undefined
    })
  }
  const assertRestores = async (expected: Reply, ...flags: string[]): Promise<void> => {
    const member = await restored(t, folder, ...flags)
    assert.deepEqual(await keysOf(member), expected)
    await member.stop()
  }
  let backup = keep('--every=1h')
  await backup.printed('Snapshot saved at')
  await write('PUT color?value=blue', 'PUT gone/a?value=1')
  const [early, time] = [await keysOf(server), await saved()]
  await saved()
  await runWell(ctlOf(server), 'put', 'key', 'value')
  await write(
    'PUT color?value=red&prevValue=blue&ttl=3600',
    'PUT color?refresh=true&ttl=7200',
    'PUT dir?dir=true&ttl=3600',
    'PUT dir?dir=true&prevExist=true&ttl=7200',
    'POST dir?value=first',
    'PUT _hidden?value=1',
    'DELETE gone?recursive=true',
  )
  await saved()
  await assertRestores(early, `--time=${time}`)
  await assertRestores(early, '--rev=1')
  await assertRestores(await keysOf(server))

  // While the backup is stopped, the member's history overflows.
  await backup.end('SIGTERM')
  for (let round = 0; round < 11; round++)
    await Promise.all(Array.from({ length: 100 }, (_, i) => write(`PUT many/${i}?value=${round}`)))
  backup = keep('--every=1h')
  await saved()
  await assertRestores(await keysOf(server))
  await backup.end('SIGTERM')

  // All further snapshots have one revision, and some an empty store.
  const first = readdirSync(folder).find((name) => name.endsWith('.db'))!
  backup = keep('--every=1s', '--keep=1s')
  await write('DELETE many?recursive=true', 'DELETE dir?recursive=true', 'DELETE color', 'DELETE _hidden')
  await eventually('old snapshots to expire', 60_000, () => !readdirSync(folder).includes(first) || undefined)
  await write('PUT color?value=green')
  await saved()
  await backup.end('SIGTERM')
  await assertRestores(await keysOf(server))
})

void test('the advice for a time that a stopped backup has missed leaves out the later v2 changes', async (t) => {
  const server = await ServerProcess.start(t)
  const folder = makeTempDir(t)
  const backUp = async (): Promise<void> => {
    const now = new Date().toISOString()
    const backup = new RunningCtl(t, ctlOf(server), ['snapshot', 'save', '--every=1h', folder])
    const facts = () => backupFactsOf(folder).catch(() => undefined)
    await eventually('a recovery point', 60_000, async () => ((await facts())?.time ?? '') > now || undefined)
    await backup.end('SIGTERM')
  }
  await v2(server, 'PUT', 'keys/color?value=blue')
  await backUp()
  const missedMs = Date.now()
  await v2(server, 'DELETE', 'keys/color')
  await eventually(
    'a gap beyond the accuracy of --time',
    60_000,
    () => Date.now() > missedMs + 1500 || undefined,
  )
  await backUp()
  const flags = [`--time=${new Date(missedMs).toISOString()}`, `--data-dir=${join(makeTempDir(t), 'data')}`]
  const { stderr } = await runTool(utl, 'snapshot', 'restore', folder, ...flags)
  const [, advised] = /(\S+) restores the state before them/.exec(stderr)!
  assert.equal((await v2(await restored(t, folder, advised!), 'GET', 'keys/color')).node?.value, 'blue')
})

void test('a continuous backup notices a restore that has changed only the v2 store', async (t) => {
  const folder = makeTempDir(t)
  const [file, backups, dataDir] = [join(folder, 'empty.db'), join(folder, 'backups'), join(folder, 'data')]
  await runWell(ctlOf(await ServerProcess.start(t)), 'snapshot', 'save', file)
  const restore = () =>
    runWell(utl, 'snapshot', 'restore', file, '--bump-revision=0', `--data-dir=${dataDir}`)
  await restore()
  const server = await ServerProcess.start(t, { dataDir })
  for (let i = 0; i < 10; i++) await v2(server, 'PUT', 'keys/color?value=blue')
  const backup = new RunningCtl(t, ctlOf(server), ['snapshot', 'save', '--every=1h', backups])
  await backup.printed('Snapshot saved at')
  await server.stop()
  rmSync(dataDir, { recursive: true })
  await restore()
  await server.start()
  await eventually('a new history', 60_000, () => backup.stderr.includes('a new history starts') || undefined)
})

for (const release of ['3.5', '3.6', '3.7'] as const) {
  const real = findEtcd(release)
  const options = {
    ...tier('long', release !== '3.7'),
    ...(real === undefined && { skip: skipWithout(real, `etcd ${release}`) }),
  }
  void test(
    `etcd ${release} restores a snapshot with v2 keys, and its files do not bring them back`,
    options,
    async (t) => {
      const source = await ServerProcess.start(t)
      const folder = makeTempDir(t)
      const [file, copy, again] = ['snapshot.db', 'copy.db', 'again.db'].map((name) =>
        join(folder, name),
      ) as [string, string, string]
      await v2(source, 'PUT', 'keys/color', { body: new URLSearchParams({ value: 'blue'.repeat(50_000) }) })
      await runWell(ctlOf(source), 'put', 'key', 'value')
      await runWell(ctlOf(source), 'snapshot', 'save', file)
      const hashOf = async (tool: readonly string[]): Promise<unknown> =>
        (JSON.parse(await runWell(tool, 'snapshot', 'status', file, '-w', 'json')) as { hash: number }).hash
      assert.equal(await hashOf([real!.etcdutl]), await hashOf(utl))

      const dataDir = join(folder, 'data')
      await runWell([real!.etcdutl], 'snapshot', 'restore', file, `--data-dir=${dataDir}`)
      copyFileSync(join(dataDir, 'member', 'snap', 'db'), copy)
      const etcd = await ServerProcess.start(t, { dataDir, program: real!.server })
      assert.equal(await runWell(ctlOf(etcd), 'get', 'key'), 'key\nvalue\n')
      await runWell(ctlOf(etcd), 'snapshot', 'save', again)
      await etcd.stop()
      for (const path of [copy, again])
        assert.equal(
          (await v2(await restored(t, path, '--skip-hash-check'), 'GET', 'keys/color')).errorCode,
          100,
        )
    },
  )
}
