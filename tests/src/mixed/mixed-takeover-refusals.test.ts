// Whatever makes our server or etcdutl refuse a data directory of etcd, the files stay as they were.
import assert from 'node:assert/strict'
import { cpSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { readConsistentIndex, writeConsistentIndex } from '@etcd-ts/backend'
import { dataPaths } from '@etcd-ts/data-dir'
import {
  ClusterProcess,
  ServerProcess,
  findEtcd,
  makeTempDir,
  ourUtlCommand,
  skipWithout,
} from '@etcd-ts/testkit'
import { ours } from '../common/mixed-programs.ts'
import { runTool } from '../ctl/run-tool.ts'
import { appendRequest, digestsOf, editRows, filesIn } from './stopped-directory.ts'

const etcd = findEtcd('3.7')
const skip = skipWithout(etcd, 'etcd 3.7') ?? false

/** Files cannot grow beyond 50 or 100 KiB, depending on the shell. */
const FULL_DISK = ['sh', '-c', 'ulimit -f 100; exec "$0" "$@"']
const VALUE = Buffer.alloc(40_000, 'v')

type Damage = (dataDir: string) => Promise<void> | void

interface Refusal {
  readonly name: string
  readonly damage?: Damage
  /** Flags for the server, or the arguments of etcdutl, which get `--data-dir`. */
  readonly args?: readonly string[]
  readonly wrapper?: readonly string[]
  readonly error: RegExp
}

const newerStorage: Damage = (dir) =>
  editRows(dir, (rows) => rows.put('meta', Buffer.from('storageVersion'), Buffer.from('3.8.0')))

const corruptLog: Damage = (dir) => {
  const [path = ''] = filesIn(dataPaths(dir).wal, '.wal')
  const bytes = readFileSync(path)
  writeFileSync(path, bytes.fill('w', bytes.indexOf(VALUE), bytes.indexOf(VALUE) + 1))
}

/** Replaces the newest revision. */
function lastRow(value: (old: mvccpb.KeyValue) => Uint8Array): Damage {
  return (dir) =>
    editRows(dir, (rows) => {
      const [key, old] = rows.range('key').at(-1)!
      rows.put('key', key, value(mvccpb.KeyValue.decode(old)))
    })
}

const starts: readonly Refusal[] = [
  {
    name: 'a newer storage version',
    damage: newerStorage,
    error: /storage version \\"3.8.0\\" is not supported/,
  },
  {
    name: 'a newer cluster version in the log',
    damage: (dir) =>
      appendRequest(dir, etcdserverpb.InternalRaftRequest.encode({ clusterVersionSet: { ver: '3.8.0' } })),
    error: /cluster version \\"3.8.0\\" is not supported/,
  },
  {
    name: 'an unknown request',
    damage: (dir) => appendRequest(dir, Uint8Array.of(0xc2, 0x57, 0)), // field 1400, empty
    error: /holds a request that this release cannot apply/,
  },
  {
    name: 'a log that ends before the database',
    damage: (dir) =>
      editRows(dir, (rows) => writeConsistentIndex(rows, { ...readConsistentIndex(rows), index: 999 })),
    error: /the log has lost entries/,
  },
  { name: 'a corrupt WAL', damage: corruptLog, error: /wal: .* corrupt/ },
  {
    name: 'a cut database',
    damage: (dir) => truncateSync(dataPaths(dir).db, 20_000),
    error: /db is corrupt/,
  },
  { name: 'a corrupt row', damage: lastRow(() => Uint8Array.of(0x0a, 0x7f)), error: /etcdutl recover/ },
  {
    name: "data that differs from the peers'",
    damage: lastRow((old) => mvccpb.KeyValue.encode({ ...old, value: Buffer.from('other') })),
    args: ['--feature-gates=InitialCorruptCheck=true'],
    error: /found data inconsistency with peers/,
  },
  {
    name: 'a missing TLS file',
    args: ['--peer-cert-file=missing.pem', '--peer-key-file=missing.pem'],
    error: /missing\.pem/,
  },
  {
    name: 'a missing JWT key and --force-new-cluster',
    args: ['--auth-token=jwt,sign-method=RS256,priv-key=missing.pem', '--force-new-cluster'],
    error: /failed to set up authentication tokens/,
  },
  { name: 'a full disk', wrapper: FULL_DISK, error: /has room for a second copy/ },
]

const migrate = (version: string): string[] => ['migrate', `--target-version=${version}`]

const tools: readonly Refusal[] = [
  {
    name: 'a cluster version above the target',
    args: migrate('3.6'),
    error: /"etcdctl downgrade enable 3.6"/,
  },
  {
    name: 'a v2 request that is not applied',
    damage: (dir) =>
      appendRequest(dir, etcdserverpb.Request.encode({ ID: 1n, Method: 'PUT', Path: '/1/key' })),
    args: migrate('3.7'),
    error: /holds a v2 request, which etcd 3.7 cannot apply/,
  },
  { name: 'a full disk', args: migrate('3.7'), wrapper: FULL_DISK, error: /too large/i },
  {
    name: 'a newer storage version',
    damage: newerStorage,
    args: ['defrag'],
    error: /"3.8.0" is not supported/,
  },
]

void test('a refusal leaves the data directory of etcd unchanged', { skip }, async (t) => {
  const cluster = await ClusterProcess.start(t, {
    program: etcd!.server,
    flags: ['--strict-reconfig-check=false'],
  })
  for (const key of 'abcd')
    await cluster.call(etcdserverpb.KVService.Put, { key: Buffer.from(key), value: VALUE })
  await cluster.settled()
  const [member, peer] = await cluster.followers()
  await member!.stop()
  const original = member!.server.dataDir
  // etcd preallocates 64 MB, which would be slow to copy and hash.
  for (const path of filesIn(dataPaths(original).wal, '.wal')) truncateSync(path, 1024 * 1024)

  const check = async (
    { damage, error }: Refusal,
    run: (dataDir: string) => Promise<string>,
  ): Promise<void> => {
    const dataDir = join(makeTempDir(t, 'copy'), 'data')
    cpSync(original, dataDir, { recursive: true })
    await damage?.(dataDir)
    const before = digestsOf(dataDir)
    assert.match(await run(dataDir), error)
    assert.deepEqual(digestsOf(dataDir), before)
  }
  const checkStart = (refusal: Refusal): Promise<void> =>
    t.test(`a start with ${refusal.name}`, (scope) =>
      check(refusal, async (dataDir) => {
        const program = { ...ours, command: [...(refusal.wrapper ?? []), ...ours.command] }
        const server = await ServerProcess.create(scope, { program, dataDir, flags: refusal.args ?? [] })
        server.spawn()
        assert.equal((await server.exit()).code, 1, server.log.tail())
        return server.log.tail()
      }),
    )

  for (const refusal of starts) await checkStart(refusal)
  await checkStart({
    name: 'a port in use',
    args: [`--listen-peer-urls=${peer!.peerUrl}`],
    error: /failed to listen/,
  })
  for (const refusal of tools) {
    const { name, wrapper = [], args = [] } = refusal
    await t.test(`etcdutl ${args[0]} with ${name}`, () =>
      check(refusal, async (dataDir) => {
        const { code, stderr } = await runTool(
          [...wrapper, ...ourUtlCommand()],
          ...args,
          `--data-dir=${dataDir}`,
        )
        assert.equal(code, 1)
        return stderr
      }),
    )
  }
  await cluster.remove(member!)
  await checkStart({ name: 'a member that was removed while it was down', error: /permanently removed/ })
})
