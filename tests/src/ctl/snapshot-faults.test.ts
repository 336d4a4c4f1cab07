// Bad snapshot files, bad directories and disk errors. The tools must name the problem, leave no partial output, and
// modify nothing.
import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  ManualScope,
  ServerProcess,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
} from '@etcd-ts/testkit'
import { type ToolRun, runTool, runWell } from './run-tool.ts'

const scope = new ManualScope()
after(() => scope.end())
const folder = makeTempDir(scope, 'faults')
const at = (name: string): string => join(folder, name)
const snapshot = at('whole.db')
let server: ServerProcess

before(async () => {
  server = await ServerProcess.start(scope)
  const client = new GrpcClient(server.endpoint)
  freeAfter(scope, () => client.close())
  for (let i = 0; i < 20; i++) {
    const put = { key: Buffer.from(`key ${i}`), value: Buffer.alloc(10_000, i) }
    await client.call(etcdserverpb.KVService.Put, put)
  }
  await runWell(ourCtlCommand(), `--endpoints=${server.endpoint}`, 'snapshot', 'save', snapshot)
  const bytes = readFileSync(snapshot)
  writeFileSync(at('cut.db'), bytes.subarray(0, 100_000))
  const flipped = Buffer.from(bytes)
  flipped[flipped.indexOf(Buffer.alloc(1000, 7)) + 500]! ^= 1
  writeFileSync(at('flipped.db'), flipped)
  writeFileSync(at('text.db'), 'this is not a database, only a line of text\n')
  writeFileSync(at('empty.db'), '')
  mkdirSync(at('full'))
  writeFileSync(at('full/file'), 'mine')
})

/** Runs a command that must fail, and checks that the directory is unchanged. */
async function failure(command: readonly string[], ...args: readonly string[]): Promise<ToolRun> {
  const listing = (): string[] => readdirSync(folder, { recursive: true, encoding: 'utf8' }).toSorted()
  const files = listing()
  const run = await runTool(command, ...args)
  assert.notEqual(run.code, 0, run.stdout)
  assert.deepEqual(listing(), files)
  return run
}

for (const { name, args, error } of [
  { name: 'a cut file', args: ['cut.db'], error: /^Error: (expected sha256|snapshot missing hash)/ },
  {
    name: 'a flipped bit',
    args: ['flipped.db'],
    error: /^Error: expected sha256 \[[\d ]+\], got \[[\d ]+\]\n$/,
  },
  {
    name: 'a text',
    args: ['text.db'],
    error: /^Error: snapshot missing hash but --skip-hash-check=false\n$/,
  },
  { name: 'a text, whatever its checksum', args: ['text.db', '--skip-hash-check'], error: /text\.db is not/ },
  {
    name: 'an empty file',
    args: ['empty.db', '--skip-hash-check'],
    error: /^Error: .*empty\.db is empty\n$/,
  },
  {
    name: 'a cut file, whatever its checksum',
    args: ['cut.db', '--skip-hash-check'],
    error: /cut\.db is corrupt/,
  },
  { name: 'no file', args: ['none.db'], error: /^Error: open .*none\.db: no such file or directory\n$/ },
  {
    name: 'a folder that is not empty',
    args: ['whole.db', '--data-dir=full'],
    error: /^Error: data-dir ".*full" not empty/,
  },
  {
    name: 'a log folder that exists',
    args: ['whole.db', '--wal-dir=full'],
    error: /^Error: wal-dir ".*full" exists\n$/,
  },
]) {
  void test(`nothing is restored from ${name}`, async () => {
    const [file = '', ...flags] = args
    const placed = flags.map((flag) => flag.replace('=', `=${folder}/`))
    const target = args.some((flag) => flag.startsWith('--data-dir')) ? [] : [`--data-dir=${at('new')}`]
    const { stderr } = await failure(ourUtlCommand(), 'snapshot', 'restore', at(file), ...target, ...placed)
    assert.match(stderr, error)
  })
}

for (const { name, file, error } of [
  {
    name: 'a cut file',
    file: 'cut.db',
    error: /^Error: snapshot file integrity check failed\. 1 errors found\.\n.*cut\.db is corrupt/,
  },
  { name: 'an empty file', file: 'empty.db', error: /empty\.db is empty\n$/ },
  { name: 'a text', file: 'text.db', error: /^Error: invalid database\n$/ },
  { name: 'no file', file: 'none.db', error: /^Error: stat .*none\.db: no such file or directory\n$/ },
]) {
  void test(`the status of ${name} is an error`, async () => {
    assert.match((await failure(ourUtlCommand(), 'snapshot', 'status', at(file))).stderr, error)
  })
}

void test('the directory of a running member is not touched', async () => {
  const directory = `--data-dir=${server.dataDir}`
  for (const args of [
    ['defrag', directory],
    ['migrate', directory, '--target-version=3.5'],
    ['backup', directory, `--backup-dir=${at('backup')}`],
  ]) {
    assert.match(
      (await failure(ourUtlCommand(), ...args)).stderr,
      /^Error: .*is in use: stop the member first\n$/,
    )
  }
  const restore = await failure(ourUtlCommand(), 'snapshot', 'restore', snapshot, directory)
  assert.match(restore.stderr, /not empty/)
})

for (const { name, args, error } of [
  {
    name: 'a snapshot as a folder',
    args: ['full'],
    error: /full is a directory: specify a file, or add --every/,
  },
  {
    name: 'backups in a file',
    args: ['text.db', '--every=1h'],
    error: /text\.db is a file: --every needs a directory/,
  },
]) {
  void test(`nobody can save ${name}, and the error says what to do`, async () => {
    const [target = '', ...flags] = args
    const save = [`--endpoints=${server.endpoint}`, 'snapshot', 'save', at(target), ...flags]
    assert.match((await failure(ourCtlCommand(), ...save)).stderr, error)
  })
}

void test('a snapshot that does not fit on the disk replaces no older one', async () => {
  copyFileSync(snapshot, at('kept.db'))
  // A file size limit makes a write fail partway, as a full disk does.
  const limited = ['sh', '-c', 'ulimit -f 100; exec "$0" "$@"']
  const save = ['snapshot', 'save', at('kept.db')]
  const { stderr } = await failure(
    [...limited, ...ourCtlCommand()],
    `--endpoints=${server.endpoint}`,
    ...save,
  )
  assert.match(stderr, /too large/)
  assert.deepEqual(readFileSync(at('kept.db')), readFileSync(snapshot))
  const restore = ['snapshot', 'restore', snapshot, `--data-dir=${at('new')}`]
  assert.match((await failure([...limited, ...ourUtlCommand()], ...restore)).stderr, /too large/)
})
