// `npm run test:compiled-addon [-- ARGUMENT...]`: `npm test` on the build of lmdb's addon that a release ships. Without arguments, it runs
// the storage and crash tests.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { compileLmdb, hasMicromamba } from './lmdb-addon.ts'
import { hasGlibc, root, setModes } from './tree.ts'

const PRINT_ADDON =
  'require(process.argv[1]); Object.keys(require.cache).filter((path) => /lmdb.*[.]node$/.test(path)).join()'

function runTests(directory: string, args: readonly string[]): number {
  const addon = join(directory, 'build', 'Release', 'lmdb.node')
  cpSync(compileLmdb(), addon)
  // Some tests start a member as another user.
  setModes(directory)
  const options = { cwd: root, env: { ...process.env, LMDB_PREBUILD: directory } }
  // lmdb's loader falls back to the prebuilt addon silently.
  for (const module of ['lmdb', './dist/addons/lmdb'])
    assert.equal(
      String(execFileSync(process.execPath, ['--print', PRINT_ADDON, module], options)),
      `${addon}\n`,
    )
  return (
    spawnSync(process.execPath, ['scripts/test.mjs', ...args], { ...options, stdio: 'inherit' }).status ?? 1
  )
}

if (hasGlibc && hasMicromamba()) {
  const args = process.argv.slice(2)
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'etcd-ts-addon-')))
  try {
    process.exitCode = runTests(directory, args.length > 0 ? args : ['packages/backend/', 'tests/src/crash/'])
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
} else console.log("Skipped: compiling lmdb's addon needs Linux with glibc, and micromamba.")
