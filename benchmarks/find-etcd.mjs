// The etcd to compare with: an installed one, one at a path, or a release that Go builds here once.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../scripts/setup.mjs'
import { goEnvironment } from './go-client.mjs'
import { isInstalled } from './servers.mjs'

/** Modules of the server have this path since 3.5. */
const SERVER = 'go.etcd.io/etcd/server/v3'

/**
 * @param wanted a command, the path of a program, or a version such as `3.6.4`
 * @returns the command that starts it
 * @throws Error if it does not run, or cannot be built
 */
export function findEtcd(wanted) {
  const version = /^v?(\d+\.\d+\.\d+)$/.exec(wanted)?.[1]
  if (version !== undefined) return build(version)
  if (!isInstalled(wanted)) throw new Error(`${wanted} --version does not run`)
  return wanted
}

function build(version) {
  const folder = join(root, 'benchmarks', 'out', `etcd-${version}`)
  const program = join(folder, 'etcd')
  if (existsSync(program)) return program
  process.stderr.write(`building etcd ${version} (once, a minute or two) ...\n`)
  mkdirSync(folder, { recursive: true })
  const go = (...args) =>
    execFileSync('go', args, { cwd: folder, env: goEnvironment, stdio: ['ignore', 'ignore', 'pipe'] })
  try {
    if (!existsSync(join(folder, 'go.mod'))) go('mod', 'init', 'etcd')
    go('get', `${SERVER}@v${version}`)
    go('build', '-o', program, SERVER)
  } catch (error) {
    const reason = error.code === 'ENOENT' ? 'Go is not installed' : String(error.stderr).trim()
    throw new Error(`etcd ${version} could not be built (releases from 3.5.0 on can): ${reason}`, {
      cause: error,
    })
  }
  return program
}
