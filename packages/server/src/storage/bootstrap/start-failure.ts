/** Maps a start-up failure to a log message and advice for the operator. */
import { getSystemErrorName } from 'node:util'
import { BackendError } from '@etcd-ts/backend'
import { type DataPaths, LostSnapshotError, UnlistedNameError } from '@etcd-ts/data-dir'
import { DamagedRowsError } from '@etcd-ts/mvcc'
import { errorCode } from '@etcd-ts/platform'
import { WalError } from '@etcd-ts/wal'
import { ownerAdvice } from './owner-advice.ts'

export interface StartFailure {
  /** The log message, without variable parts. */
  readonly message: string
  /** Undefined for an unexpected error. */
  readonly advice: string | undefined
}

/** The start-up steps. A step's advice applies unless the error has more specific advice. */
const steps = {
  tls: {
    message: 'failed to load the TLS configuration',
    advice: 'check the file or flag that the error names',
  },
  listen: {
    message: 'failed to listen',
    advice: 'check --listen-client-urls, --listen-peer-urls and --listen-metrics-urls',
  },
  audit: { message: 'failed to open the audit file', advice: 'check --audit-file' },
  storage: {
    message: 'failed to open the data directory',
    advice:
      'check --data-dir and --wal-dir; if files are lost, replace the member or restore a snapshot (docs/operations/recovery.md)',
  },
  newCluster: {
    message: 'failed to bootstrap the cluster',
    advice:
      'check that --name and --initial-advertise-peer-urls match this member in --initial-cluster; ' +
      'a member that has lost its data must be removed and added again (etcdctl member remove, member add)',
  },
  join: {
    message: 'failed to join the cluster',
    advice:
      'check that the peer URLs in --initial-cluster are reachable, and use the settings that "etcdctl member add" prints; ' +
      'a member that has lost its data must be removed and added again',
  },
  auto: {
    message: 'failed to join or found the cluster',
    advice: 'check that --name and --initial-advertise-peer-urls match this member in --initial-cluster',
  },
  discovery: {
    message: 'discovery failed',
    advice: 'check the --discovery flags; a discovery token can bootstrap only one cluster',
  },
  tokens: { message: 'failed to set up authentication tokens', advice: 'check --auth-token' },
  corruptionCheck: {
    message: 'initial corruption check failed',
    advice:
      'keep a copy of the directory, which may have the right data; if the others have, remove this member and add it again with an empty data directory',
  },
} as const satisfies Record<string, StartFailure>
export type StartStep = keyof typeof steps

const CORRUPTION_ADVICE =
  'keep a copy of the directory; replace the member if the cluster has a quorum, otherwise run "etcdutl recover" on it, with any --wal-dir'

const systemAdvice: Readonly<Record<string, string>> = {
  EADDRINUSE: 'stop the process that uses this address, or choose another one in the --listen-*-urls flags',
  EADDRNOTAVAIL: 'use an address of this machine, or 0.0.0.0, in the --listen-*-urls flags',
  EACCES: 'give the user that runs etcd permission for the path or port that the error names',
  EROFS: 'mount the file system read-write, or choose another path',
  ENOSPC: 'free some space on the disk',
  EDQUOT: 'free some space, or raise the disk quota of the user that runs etcd',
  EMFILE: 'raise the limit on open files (ulimit -n, LimitNOFILE)',
}

/** A side table instead of a wrapper error, so that embedding applications can still catch errors by their class. */
const failedSteps = new WeakMap<Error, StartStep>()

/**
 * Runs a start-up step and attributes any error that it throws or rejects with to that step. The innermost step wins.
 */
export function during<T>(step: StartStep, work: () => T): T {
  const note = (error: unknown): never => {
    if (error instanceof Error && !failedSteps.has(error)) failedSteps.set(error, step)
    throw error
  }
  try {
    const result = work()
    return result instanceof Promise ? (result.catch(note) as T) : result
  } catch (error) {
    return note(error)
  }
}

export function describeStartFailure(error: unknown, paths: DataPaths): StartFailure {
  const step = error instanceof Error ? failedSteps.get(error) : undefined
  const { message, advice } =
    step === undefined ? { message: 'failed to start the member', advice: undefined } : steps[step]
  return { message, advice: adviceFor(error, paths) ?? advice }
}

function adviceFor(error: unknown, paths: DataPaths): string | undefined {
  if (!(error instanceof Error)) return undefined
  if (error instanceof BackendError && error.reason === 'noAddressSpace')
    return 'raise the limit on virtual memory (ulimit -v, LimitAS)'
  if (error instanceof LostSnapshotError) return `check --data-dir; if the file is lost, ${CORRUPTION_ADVICE}`
  if (error instanceof UnlistedNameError) return error.advice
  if (isCorruption(error)) return CORRUPTION_ADVICE
  const code = errorCode(error) ?? lmdbCode(error) ?? ''
  const path = code === 'EACCES' ? pathOf(error, paths) : undefined
  const remedies = path === undefined ? undefined : ownerAdvice(path, paths)
  if (remedies !== undefined) return `${systemAdvice[code]}: ${remedies}`
  return systemAdvice[code] ?? adviceFor(error.cause, paths)
}

function pathOf(error: Error, { db }: DataPaths): string | undefined {
  if ('path' in error && typeof error.path === 'string') return error.path
  return lmdbCode(error) === undefined ? undefined : db
}

/** LMDB reports a system error by its number. Its own codes are negative. */
function lmdbCode(error: Error): string | undefined {
  if (!('code' in error) || typeof error.code !== 'number' || error.code <= 0) return undefined
  return errorCode({ code: getSystemErrorName(-error.code) })
}

function isCorruption(error: Error): boolean {
  if (error instanceof WalError) return error.reason === 'corrupt' || error.reason === 'missing'
  if (error instanceof BackendError) return error.reason === 'corruptFile' || error.reason === 'foreignFile'
  return error instanceof DamagedRowsError
}
