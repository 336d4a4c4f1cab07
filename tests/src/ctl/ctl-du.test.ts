// `etcdctl du`, and the function of the client behind it, on servers of this project and of etcd.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, etcdserverpb, etcdts } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { usageOf } from '@etcd-ts/client/diagnostics'
import { ClusterProcess, type Scope, ServerProcess, freeAfter, ourCtlCommand } from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn } from '../auth/users.ts'
import { real, skipWithoutReal } from '../common/mixed-programs.ts'
import { runTool, runWell } from './run-tool.ts'

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1')
const ALL = { depth: 9, prefixesMax: 100, keysMax: 100 }
const BULK_KEYS = 12_800

async function connect(scope: Scope, endpoint: string): Promise<Client> {
  const client = await Client.connect({ endpoints: [endpoint] })
  freeAfter(scope, () => client.close())
  return client
}

async function fill({ kv }: Client): Promise<void> {
  for (const [key, bytes] of [
    ['/app/a/big', 5000],
    ['/app/a/big', 3000],
    ['/app/b/small', 10],
    ['/old/gone', 2000],
    ['\xff\x1b\n x', 100],
  ] as const)
    await kv.put({ key: latin1(key), value: Buffer.alloc(bytes) })
  await kv.deleteRange({ key: latin1('/old/gone') })
}

async function fillBulk({ kv }: Client, count: number): Promise<void> {
  for (let first = 0; first < count; first += 128) {
    const keys = Array.from({ length: 128 }, (_, i) => latin1(`bulk/${first + i}/key`))
    await kv.txn({ success: keys.map((key) => ({ request: { case: 'requestPut', value: { key } } })) })
  }
}

const namesOf = (rows: readonly etcdts.UsageRow[]): string[] =>
  rows.map(({ name }) => Buffer.from(name).toString('latin1'))

void test('du on a member', async (t) => {
  const cluster = await ClusterProcess.start(t, { size: 1, flags: [QUICK_PASSWORDS] })
  const { endpoint, grpc } = cluster.members[0]!
  const client = await connect(t, endpoint)
  const command = [...ourCtlCommand(), `--endpoints=${endpoint}`, 'du']
  const du = (...args: string[]): Promise<string> => runWell(command, ...args)
  await fill(client)

  await t.test('lists prefixes and keys, largest first', async () => {
    assert.equal(
      await du(),
      String.raw`KEYS    LIVE  HISTORY  PREFIX
   3  3.2 kB   7.1 kB  (total)
   2  3.1 kB   5.0 kB  /app/
   1  3.0 kB   5.0 kB  /app/a/
   0     0 B   2.1 kB  /old/ (deleted)
   1    59 B      0 B  /app/b/

  LIVE  HISTORY  LARGEST KEYS
3.0 kB   5.0 kB  /app/a/big
   0 B   2.1 kB  /old/gone (deleted)
 142 B      0 B  $'\xff\x1b\x0a x'
  59 B      0 B  /app/b/small
`,
    )
  })

  await t.test('has every format, and says what it omits', async () => {
    const show = (format: string): Promise<string> =>
      du('/app/', '--limit=1', '--largest=1', '--hex', '-w', format)
    const [table, json, fields, protobuf] = await Promise.all(
      ['table', 'json', 'fields', 'protobuf'].map(show),
    )
    assert.match(table!, /^\| +1 \| 3\.0 kB \| +5\.0 kB \| \\x2f\\x61\\x70\\x70\\x2f\\x61\\x2f \|$/m)
    assert.match(table!, /^Smaller prefixes not shown: 1 [^]*^Smaller keys not shown: 1 /m)
    const row = '{"name":"L2FwcC9hLw==","keys":1,"live_bytes":3048,"history_bytes":5048}'
    assert.ok(json!.includes(`"prefixes":[${row}]`) && json!.includes('"prefixes_omitted":1'), json)
    assert.ok(
      fields!.includes('"Prefix" : "/app/a/"\n"Keys" : 1\n"LiveBytes" : 3048\n"HistoryBytes" : 5048\n'),
    )
    assert.ok(protobuf!.includes('\n\x0a/app/a/big\x10\x01'))
    assert.deepEqual(await runTool(command, '--depth=-1'), {
      code: 128,
      stdout: '',
      stderr: 'Error: --depth must be between 0 and 5000\n',
    })
  })

  await t.test('adds up to what the quota counts', async () => {
    await fillBulk(client, BULK_KEYS)
    const { total } = await usageOf(client, {})
    const { dbSizeInUse } = await client.maintenance.status(endpoint)
    const metadataBytes = dbSizeInUse - 16 * 1024 - total!.liveBytes - total!.historyBytes
    assert.ok(metadataBytes >= 0 && metadataBytes < 2000, `${metadataBytes} other bytes`)
  })

  await t.test('bounds concurrent scans, and none that has ended delays a compaction', async () => {
    const cancelling = new AbortController()
    const options = { signal: cancelling.signal }
    const scans = Array.from({ length: 64 }, () => usageOf(client, ALL, options))
    await assert.rejects(Promise.all(scans), new ApiError('tooManyRequests'))
    cancelling.abort()
    const { header } = await client.kv.put({ key: latin1('last') })
    await client.kv.compact({ revision: BigInt(header!.revision), physical: true })
    const { total } = await usageOf(client, { prefix: latin1('/') })
    assert.deepEqual([total?.keys, total?.historyBytes], [2, 0])
  })

  await t.test('counts only what the user may read', async () => {
    await addRole(grpc, 'some', [
      ['READ', '/app/b/', '/app/b0'],
      ['READ', 'bulk/7/key'],
      ['WRITE', '/app/a/', '/app/a0'],
      ['READWRITE', 'z', '\0'],
    ])
    await addUser(grpc, 'alice', 'some')
    await enableAuth(grpc)
    const usage = (prefix: string): Promise<etcdts.UsageResponse> =>
      grpc.call(etcdts.DiagnosticsService.Usage, { ...ALL, prefix: latin1(prefix) })
    assert.equal((await usage('')).total?.keys, BULK_KEYS + 4)
    grpc.token = await signIn(grpc, 'alice')
    const all = await usage('')
    assert.deepEqual(namesOf(all.keys).sort(), ['/app/b/small', 'bulk/7/key', '\xff\x1b\n x'])
    assert.deepEqual(namesOf(all.prefixes), ['/app/', '/app/b/', 'bulk/', 'bulk/7/'])
    assert.equal(
      all.total?.liveBytes,
      all.keys.reduce((sum, { liveBytes }) => sum + liveBytes, 0),
    )
    assert.deepEqual([all.total.keys, all.keysOmitted, all.prefixesOmitted, all.restricted], [3, 0, 0, true])
    assert.equal((await usage('/app/b/')).restricted, false)
    const [hidden, missing] = [await usage('/app/a/'), await usage('/app/x/')]
    assert.deepEqual(hidden, { ...missing, total: { ...missing.total, name: hidden.total?.name } })
    assert.match(
      await du('--user=alice:alice'),
      /^ +3 .*\(total\)$[^]*^Only the keys that this user may read/m,
    )
  })
})

void test('du during NOSPACE and without a quorum, and its fallback with etcd', async (t) => {
  const cluster = await ClusterProcess.start(t, { size: 2 })
  const member = cluster.members[0]!
  const client = await connect(t, member.endpoint)
  await fill(client)
  await fillBulk(client, 256)
  const { AlarmAction, AlarmType, MaintenanceService } = etcdserverpb
  const alarm = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberID: member.id }
  await member.grpc.call(MaintenanceService.Alarm, alarm)
  await cluster.members[1]!.kill()
  const { total } = await usageOf(client, ALL)
  assert.equal(total?.keys, 259)

  await t.test('etcd has the same live bytes, at the first revision', { skip: skipWithoutReal }, async () => {
    const { endpoint } = await ServerProcess.start(t, { program: real })
    const etcd = await connect(t, endpoint)
    await fill(etcd)
    await fillBulk(etcd, 256)
    const progress: string[] = []
    const kv: Pick<Client['kv'], 'range'> = {
      async range(request, options) {
        const page = await etcd.kv.range(request, options)
        await etcd.kv.put({ key: latin1('late') })
        return page
      },
    }
    const onProgress = (read: number, all: number): void => void progress.push(`${read}/${all}`)
    const usage = await usageOf({ diagnostics: etcd.diagnostics, kv }, ALL, { onProgress })
    assert.deepEqual([usage.total?.keys, usage.total?.liveBytes], [total.keys, total.liveBytes])
    assert.deepEqual([progress[0], progress.at(-1)], ['8/259', '259/259'])
    const { stdout, stderr } = await runTool(ourCtlCommand(), `--endpoints=${endpoint}`, 'du', '/app/')
    assert.match(stdout, /^ +2 +3\.1 kB +unknown +\(total\)$[^]*does not report the size of its history/m)
    assert.equal(stderr, '')

    // The page that reaches these values is sized for the small ones before them.
    for (let i = 10; i < 50; i++) await etcd.kv.put({ key: latin1(`c/${i}`), value: Buffer.alloc(10_000) })
    const limited = [...ourCtlCommand(), `--endpoints=${endpoint}`, '--max-recv-bytes=100000']
    assert.match(await runWell(limited, 'du'), /^ *300 .*\(total\)$[^]*^ +40 .* c\/$/m)
  })
})
