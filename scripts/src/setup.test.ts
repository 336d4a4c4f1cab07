// What `npm start` and `npm test` make of the files that an earlier attempt or an earlier commit has left.
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { type Scope, makeTempDir } from '@etcd-ts/testkit'

const load = <T>(name: string): Promise<T> => import(new URL(`../${name}`, import.meta.url).href)

/** Creates the files, each newer than the one before. */
function checkout(scope: Scope, files: Readonly<Record<string, string>>): string {
  const root = makeTempDir(scope, 'setup')
  for (const [i, [name, text]] of Object.entries(files).entries()) {
    const path = join(root, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
    utimesSync(path, i + 1, i + 1)
  }
  return root
}

const [COMPILER, BINARY] = ['node_modules/compiler', 'node_modules/binary']
const compiler = { [COMPILER]: { version: '2.0.0', dev: true } }
const binary = { [BINARY]: { version: '1.0.0', optional: true, os: [process.platform], cpu: [process.arch] } }
const foreign = { 'node_modules/foreign': { optional: true, os: ['plan9'], cpu: [process.arch] } }
const lockOf = (packages: object): string => JSON.stringify({ packages })
const complete = lockOf({ ...compiler, ...binary })

for (const { name, record = complete, present = [COMPILER, BINARY], missing } of [
  { name: 'a complete installation', missing: [] },
  { name: '--omit=dev', record: lockOf(binary), present: [BINARY], missing: [COMPILER] },
  { name: '--omit=optional', record: lockOf(compiler), present: [COMPILER], missing: [BINARY] },
  { name: 'an upgrade', record: complete.replace('2.0.0', '1.9.0'), missing: [COMPILER] },
  { name: 'an interrupted removal', present: [BINARY], missing: [COMPILER] },
  { name: 'an interrupted installation', record: '', missing: [COMPILER, BINARY] },
])
  void test(`the packages to install after ${name}`, async (t) => {
    const { missingPackages } = await load<{ missingPackages: (root: string) => string[] }>(
      'dependencies.mjs',
    )
    const root = checkout(t, {
      'package-lock.json': lockOf({ '': {}, ...compiler, ...binary, ...foreign }),
      'node_modules/.package-lock.json': record,
      ...Object.fromEntries(present.map((path) => [`${path}/package.json`, '{}'])),
    })
    assert.deepEqual(missingPackages(root), missing)
  })

const INFO = 'tsconfig.tsbuildinfo'
const OUTPUT = ['dist/a.js', 'dist/a.js.map', 'dist/a.d.ts', 'dist/a.d.ts.map']

for (const { name, files, removed } of [
  { name: 'a complete build is kept', files: ['src/a.ts', ...OUTPUT, 'dist/site/b.js', INFO], removed: [] },
  {
    name: 'the output of a moved source is removed',
    files: [...OUTPUT, INFO, 'src/b/a.ts'],
    removed: OUTPUT,
  },
  { name: 'deleted output is built again', files: ['src/a.ts', INFO], removed: [INFO] },
])
  void test(name, async (t) => {
    const { removeStaleOutput } = await load<{ removeStaleOutput: (at: string) => void }>('stale-output.mjs')
    const root = checkout(t, Object.fromEntries(files.map((file) => [file, ''])))
    removeStaleOutput(root)
    const left = readdirSync(root, { recursive: true, encoding: 'utf8' })
    assert.deepEqual(
      files.filter((file) => !left.includes(file)),
      removed,
    )
  })
