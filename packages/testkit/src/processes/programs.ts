import { accessSync, constants, existsSync } from 'node:fs'
import { delimiter, dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { inCi, isQuickRun } from '../base/settings.ts'

/** The root of this repository. */
export const repositoryRoot = resolve(dirname(fileURLToPath(import.meta.url)), '..', '..', '..', '..')

/** A server under test: its command, and the log line that shows that it serves clients. */
export interface ServerProgram {
  readonly title: string
  readonly command: readonly string[]
  readonly readyLine: RegExp
}

/**
 * V8's default threshold for optimizing a function, by Node's major version. A member lowers it unless it is on the command line
 * (bin/program.js). The members of a test exit before that pays off: the extra compilation is a fifth of their CPU time.
 */
const defaultTiering: Readonly<Record<string, readonly string[]>> = {
  20: ['--interrupt-budget=67584'],
  22: ['--invocation-count-for-turbofan=3000'],
}

/** `--v8-pool-size=1` is what the shell line of bin/etcd passes. */
const nodeFlags = ['--v8-pool-size=1', ...(defaultTiering[process.versions.node.split('.')[0]!] ?? [])]

/** Our server, or the space-separated command in ETCD_TS_SERVER. */
export function ourServer(): ServerProgram {
  const other = process.env['ETCD_TS_SERVER']
  if (other !== undefined && other !== '') {
    return {
      title: other,
      command: other.split(/\s+/),
      readyLine: /enabled capabilities for version|ready to serve client requests/,
    }
  }
  return {
    title: 'etcd-ts',
    command: [process.execPath, ...nodeFlags, join(repositoryRoot, 'bin', 'etcd')],
    readyLine: /ready to serve client requests/,
  }
}

/** Our etcdctl. */
export function ourCtlCommand(): readonly string[] {
  return [process.execPath, join(repositoryRoot, 'bin', 'etcdctl')]
}

/** Our etcdutl. */
export function ourUtlCommand(): readonly string[] {
  return [process.execPath, join(repositoryRoot, 'bin', 'etcdutl')]
}

/** The etcd that is installed on this machine, or undefined. */
export function realServer(): ServerProgram | undefined {
  const path = findProgram('etcd')
  return path === undefined ? undefined : realServerAt(path, 'real etcd')
}

/** The etcd 3.5 that `.ci/run` has built, or undefined: it needs Go. */
export function builtServer(): ServerProgram | undefined {
  const path = findBuilt('etcd-3.5', 'etcd')
  return path === undefined ? undefined : realServerAt(path, 'etcd 3.5')
}

/** The program with etcd's Go client that `.ci/run` has built, or undefined: see tests/etcd-3.5/sign-in/main.go. */
export function builtGoClient(): string | undefined {
  return findBuilt('etcd-3.5', 'sign-in', 'sign-in')
}

/** The etcd 3.7 that `.ci/run` has built, or undefined. It is the reference where etcd releases differ. */
export function findEtcd37(): ServerProgram | undefined {
  const path = findGoProgram('etcd')
  return path === undefined ? undefined : realServerAt(path, 'etcd 3.7')
}

/** The path of the etcdctl 3.7 that `.ci/run` has built, or undefined. */
export function findEtcdctl37(): string | undefined {
  return findGoProgram('etcdctl')
}

/** The path of the program that `.ci/run` has built from the directory `name` of tests/etcd-3.7, or undefined. */
export function findGoProgram(name: string): string | undefined {
  return findBuilt('etcd-3.7', 'bin', name)
}

function findBuilt(...names: string[]): string | undefined {
  const path = join(repositoryRoot, 'tests', ...names)
  return !isQuickRun && existsSync(path) ? path : undefined
}

function realServerAt(path: string, title: string): ServerProgram {
  return {
    title,
    command: [path],
    readyLine: /enabled capabilities for version|ready to serve client requests/,
  }
}

/** The path of an executable on PATH that is not part of this repository. Always undefined in a quick run. */
export function findProgram(name: string): string | undefined {
  if (isQuickRun) return undefined
  for (const folder of (process.env['PATH'] ?? '').split(delimiter)) {
    const path = join(folder, name)
    if (folder === '' || !existsSync(path) || resolve(path).startsWith(repositoryRoot)) continue
    try {
      accessSync(path, constants.X_OK)
      return path
    } catch {
      // Not executable: keep searching.
    }
  }
  return undefined
}

/** The directory with recordings of etcd: the one that ETCD_TS_SHARED names, or `shared` beside the repository. */
export const sharedFolder = resolve(repositoryRoot, process.env['ETCD_TS_SHARED'] ?? '../shared')

/** The `skip` option of a test that reads `sharedFolder`. No clone has it, so it may be missing with CI=true, too. */
export const skipWithoutShared = existsSync(sharedFolder)
  ? false
  : 'the recordings of etcd are not part of the repository; ETCD_TS_SHARED names their directory'

/**
 * The `skip` option of a test that needs an external program or file: undefined if it is present, otherwise the
 * reason.
 * @throws if it is missing and CI=true
 */
export function skipWithout(present: unknown, what: string): string | undefined {
  if (present !== undefined && present !== false && present !== '') return undefined
  if (inCi) throw new Error(`${what} is missing, and CI=true`)
  return isQuickRun ? 'needs an external program' : `${what} is missing`
}
