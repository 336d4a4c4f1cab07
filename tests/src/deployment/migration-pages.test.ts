import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { makeTempDir, repositoryRoot, skipWithout } from '@etcd-ts/testkit'

// The tables for people who come from other clients have two columns: their calls, and ours.

const folderOfNodeEtcd = join(repositoryRoot, 'tests', 'node-etcd')
const isNodeEtcdThere = existsSync(join(folderOfNodeEtcd, 'node_modules'))

for (const { name, calls, skip } of [
  { name: 'etcd3', calls: callsOfEtcd3, skip: false },
  {
    name: 'node-etcd',
    calls: callsOfNodeEtcd,
    skip: skipWithout(isNodeEtcdThere, 'node-etcd (.ci/run installs it)') ?? false,
  },
]) {
  void test(`the section for those who come from ${name} leaves none of its calls out`, { skip }, () => {
    const theirs = rowsOf(name).map(([theirs]) => theirs)
    const words = new Set(theirs.join('\n').match(/\w+/g))
    assert.deepEqual(
      calls().filter((call) => !words.has(call)),
      [],
    )
  })
}

void test('the compiler accepts the calls that these sections recommend', async (t) => {
  const recommended = ['etcd3', 'node-etcd']
    .flatMap(rowsOf)
    .flatMap(([, ours]) => Array.from(ours!.matchAll(/`([^`]+)`/g), ([, code]) => code!))
    .filter((code) =>
      /^\(?(await|new|const|for|try) |^(etcd|client|watch|lease|lock|leadership)\.|^(prefix|range)\(/.test(
        code,
      ),
    )
  assert(recommended.length > 50)
  const folder = makeTempDir(t, 'migration-pages')
  const modulePath = join(repositoryRoot, 'packages', 'client', 'src', 'index.ts')
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({
      extends: join(repositoryRoot, 'tsconfig.base.json'),
      compilerOptions: {
        incremental: false,
        typeRoots: [join(repositoryRoot, 'node_modules', '@types')],
        paths: { 'etcd-ts': [modulePath] },
      },
      files: ['calls.mts'],
    }),
  )
  writeFileSync(
    join(folder, 'calls.mts'),
    [
      "import { bytes, Client, Etcd, json, type Leadership, type Lease, type Lock, prefix, Queue, range, type Watch } from 'etcd-ts'",
      'declare const [client, etcd, leadership]: [Client, Etcd, Leadership]',
      'declare const [lease, lock, watch]: [Lease, Lock, Watch<string>]',
      'declare const [ca, cert, key]: [string, string, string]',
      'declare const work: () => Promise<void>',
      'void [bytes, json, Queue]',
      ...recommended.map((code) => `void (async () => { ${code} })`),
    ].join('\n'),
  )
  const compiler = join(repositoryRoot, 'node_modules', 'typescript', 'bin', 'tsc')
  const compiled = promisify(execFile)(process.execPath, [compiler, '-p', folder])
  await compiled.catch((error: { stdout: string }) => assert.fail(error.stdout))
})

/** The cells of the tables in a client's section, row by row. */
function rowsOf(client: string): string[][] {
  const page = readFileSync(join(repositoryRoot, 'docs/tutorial/migrating-clients.md'), 'utf8')
  const text = page.split(/^## /m).find((section) => section.startsWith(`From ${client}\n`))!
  return Array.from(text.matchAll(/^\| (.*) \| (.*) \|$/gm), ([, theirs, ours]) => [theirs!, ours!])
}

/** The public methods, fields, events and errors in the declarations of `etcd3`. */
function callsOfEtcd3(): string[] {
  const lib = dirname(createRequire(import.meta.url).resolve('etcd3'))
  const parts = readdirSync(lib).filter((name) => /^(?!util|connection-pool).*\.d\.ts$/.test(name))
  const text = parts.map((name) => readFileSync(join(lib, name), 'utf8')).join('\n')
  // It does not export its WatchManager. Users and roles have a name, and `pool` is a parameter on a line of its own.
  const classes = text.matchAll(
    /^export declare (?:abstract )?class (?!WatchManager)(\w+).*\{\n([\s\S]*?)^\}/gm,
  )
  const calls = Array.from(classes).flatMap(([, name, body]) => [
    ...(name!.endsWith('Error') ? [name!] : []),
    ...Array.from(
      body!.matchAll(/^    (?:static |readonly |get )*(?!constructor|name:|pool)(\w+)(?:<.*?>)?[(:]/gm),
      ([, call]) => call!,
    ),
    ...Array.from(body!.matchAll(/\(event: '(\w+)'/g), ([, event]) => event!),
  ])
  return [...new Set(calls)].toSorted()
}

/** The public methods of `node-etcd`. */
function callsOfNodeEtcd(): string[] {
  const Etcd = createRequire(join(folderOfNodeEtcd, 'package.json'))('node-etcd') as {
    readonly prototype: object
  }
  return Object.getOwnPropertyNames(Etcd.prototype).filter((name) => !/^(_|constructor$)/.test(name))
}
