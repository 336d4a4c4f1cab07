// @ts-check
// Builds the previous release from Git's history, once for all checkouts of a user.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { root } from '../setup.mjs'

/** The commit of the previous release. When it changes, empty the list in exceptions.mjs. */
const COMMIT = 'f97607b73000f7b34c460e5c53818e32f7b21012'

/** The root of the built tree, if it exists. */
export const previousRoot = join(
  process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
  'etcd-ts',
  COMMIT,
)

/**
 * @returns {string} `previousRoot` without symbolic links, as it appears in the URLs of modules
 * @throws {Error} if the commit is missing, or does not build
 */
export function buildPrevious() {
  if (existsSync(previousRoot)) return realpathSync(previousRoot)
  if (spawnSync('git', ['cat-file', '-e', COMMIT], { cwd: root }).status !== 0)
    throw new Error(
      `The previous release is built from commit ${COMMIT}, which Git does not find here. ` +
        'In a shallow clone, run `git fetch --unshallow`.',
    )
  process.stderr.write(`Building the previous release in ${previousRoot} (once) ...\n`)
  mkdirSync(join(previousRoot, '..'), { recursive: true })
  // An interrupted build must not be taken for a complete one.
  const partial = mkdtempSync(`${previousRoot}.partial-`)
  try {
    const archive = execFileSync('git', ['archive', COMMIT], { cwd: root, maxBuffer: Infinity })
    execFileSync('tar', ['-xf', '-'], { cwd: partial, input: archive })
    execFileSync(process.execPath, ['scripts/setup.mjs'], { cwd: partial, stdio: 'inherit' })
    renameSync(partial, previousRoot)
  } finally {
    rmSync(partial, { recursive: true, force: true })
  }
  return realpathSync(previousRoot)
}
