/** What the tasks of a continuous backup share. */
import { ApiError } from '@etcd-ts/api'
import type { CallOptions, Client, Watcher } from '@etcd-ts/client'
import type { BackupWriter, Backups, Position } from '@etcd-ts/data-dir'
import { errorCode, systemClock } from '@etcd-ts/platform'
import { logLine } from '../connection/environment.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Io } from '../process/io.ts'

export const RETRY_MS = 1000
/** As a key: the first possible one. As the end of a range: no end. */
const ZERO = Buffer.of(0)
/** Any key will do to learn about revisions. */
const ANY_KEY = { key: ZERO, countOnly: true }

export interface KeepOptions {
  readonly client: Client
  /** Limit for one short call. */
  readonly timeoutMs: number
  readonly folder: string
  /** The time from one snapshot to the next. */
  readonly everyMs: number
  /** For how long one can go back to any moment. */
  readonly keepMs: number
  /** The time between two polls for leases and compactions, after each of which the changes are synced. Default: 1 s */
  readonly pollEveryMs?: number
  /** Where to write the metrics; empty for nowhere. */
  readonly metricsFile: string
  readonly io: Io
  readonly signal: AbortSignal
}

/** The same while one watch stream lasts. */
export interface Keeping extends KeepOptions {
  /** Of the cluster whose history the backups have. */
  readonly clusterId: bigint
  readonly backups: Backups
  readonly writer: BackupWriter
}

/** For a short request to any member. One without a leader rejects it at once, so that it goes to the next. */
export function callOptions({ timeoutMs, signal }: KeepOptions): CallOptions {
  return { timeoutMs, signal, requireLeader: true }
}

/** Returns where the cluster is now, by a linearizable read. */
export async function newest(options: KeepOptions): Promise<Position> {
  const { header } = await options.client.kv.range(ANY_KEY, callOptions(options))
  return { clusterId: header?.clusterId ?? 0n, revision: header?.revision ?? 0 }
}

/**
 * Watches all changes after `revision`, for as long as one stream lasts. A watcher that resumes by itself would not notice that
 * another history has taken the place of the old one.
 */
export function watchAfter({ client, signal }: KeepOptions, revision: number): Watcher {
  const request = { key: ZERO, rangeEnd: ZERO, startRevision: BigInt(revision + 1) }
  return client.watch(request, { noGap: true, resume: false, requireLeader: true, signal })
}

/** Whether the cluster has compacted at a revision after `revision`, which is at least 1. */
export async function isCompacted(options: KeepOptions, revision: number): Promise<boolean> {
  try {
    await options.client.kv.range({ ...ANY_KEY, revision: BigInt(revision) }, callOptions(options))
    return false
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'compacted') return true
    throw error
  }
}

/**
 * Repeats a write while it fails because the disk is full; the member keeps the next changes meanwhile. What a failed sync has left
 * on the disk is unknown, so that one ends the program.
 *
 * @throws a file system error; the reason of the signal
 */
export async function whenRoom<Result>(
  { io, signal }: KeepOptions,
  write: () => Result | Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await write()
    } catch (error) {
      const isSync = (error as NodeJS.ErrnoException).syscall?.includes('sync') === true
      if (errorCode(error) !== 'ENOSPC' || isSync) throw error
      logLine(io, 'error', 'no room for the changes; trying again', { error: fileErrorText(error) })
    }
    await systemClock.sleep(RETRY_MS, signal)
    signal.throwIfAborted()
  }
}
