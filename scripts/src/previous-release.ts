// Builds the previous release from Git's history, once for all checkouts of a user, and prints the path of its `etcd`.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { root } from '../setup.mjs'

/** Release 1.1.0. */
const COMMIT = 'f139a34e7f3bd4de7fb6c4947a3296c9d7bf9519'

const tree = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'etcd-ts', COMMIT)

function build(): void {
  if (spawnSync('git', ['cat-file', '-e', COMMIT], { cwd: root }).status !== 0)
    throw new Error(
      `The previous release is built from commit ${COMMIT}, which Git does not find here. ` +
        'In a shallow clone, run `git fetch --unshallow`.',
    )
  process.stderr.write(`Building the previous release in ${tree} (once) ...\n`)
  mkdirSync(dirname(tree), { recursive: true })
  // An interrupted build must not be taken for a complete one.
  const partial = mkdtempSync(`${tree}.partial-`)
  try {
    const archive = execFileSync('git', ['archive', COMMIT], { cwd: root, maxBuffer: Infinity })
    execFileSync('tar', ['-xf', '-'], { cwd: partial, input: archive })
    execFileSync(process.execPath, ['scripts/setup.mjs'], { cwd: partial, stdio: ['ignore', 2, 2] })
    renameSync(partial, tree)
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
}

if (!existsSync(tree)) build()
console.log(join(tree, 'bin', 'etcd'))
