import { rm } from 'node:fs/promises'
import { CompactedError } from '@etcd-ts/client'
import { BackupWriter, Backups, type Position, directoryStore } from '@etcd-ts/data-dir'
import { isDiskFull, makeDurableDirectory, systemClock, systemDisk } from '@etcd-ts/platform'
import { callErrorText } from '../connection/call-error.ts'
import { logLine } from '../connection/environment.ts'
import { loggerOf } from '../connection/logger.ts'
import { warnOfFaults } from './backup-faults.ts'
import { type History, compareHistory, contradicts } from './compare-history.ts'
import { followCluster } from './follow-changes.ts'
import { type KeepOptions, RETRY_MS, newest, watchAfter, retryWhileFull } from './keeping.ts'
import { OtherClusterError, severalClusters, untilOneCluster } from './one-cluster.ts'
import { V2WentBackError } from './v2-poll.ts'

interface Start extends Position {
  /** Whether the backups can restore that revision. */
  readonly isComplete: boolean
}

/** Why the backup cannot continue from a position. */
interface Break {
  /** `doubtful`: a different cluster responded, which may or may not have replaced this one. */
  readonly history: Exclude<History, 'same'> | 'doubtful'
  /** The last saved position. */
  readonly saved: Start
}

/**
 * Runs a continuous backup until `signal` aborts: periodic snapshots, and every change as it happens. It needs only
 * etcd's standard API, and resumes where an earlier run stopped.
 *
 * If the cluster is restored or replaced while it runs, the backups of the old history are moved to a subdirectory.
 *
 * @throws Error if, at startup, the directory holds backups of another history or several clusters respond; a file
 *   system error
 */
export async function keepBackups(options: KeepOptions): Promise<void> {
  const { dir, signal } = options
  makeDurableDirectory(systemDisk, dir)
  const lock = systemDisk.lockDirectory(dir)
  try {
    const store = directoryStore(dir)
    await rm(store.drafts, { recursive: true, force: true })
    const backups = await Backups.open(store)
    if (backups.isSettingAside) await backups.setAside()
    await keepIn(backups, options)
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    lock.release()
  }
}

async function keepIn(opened: Backups, options: KeepOptions): Promise<void> {
  const { dir, io, signal } = options
  let backups = opened
  let start = await startOf(backups, await newest(options), options)
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    let end = await keepDuringWatch(backups, start, options)
    while ('history' in end && end.history === 'unchecked' && (await systemClock.sleep(RETRY_MS, signal))) {
      // If files were corrupted or removed in the meantime, reading them again tells how much is left.
      backups = await Backups.open(backups.store)
      start = { ...(await startOf(backups, start, options)), clusterId: start.clusterId }
      end = await keepDuringWatch(backups, start, options)
    }
    if (signal.aborted) return
    if (!('history' in end)) {
      logLine(io, 'warn', 'the watch has ended; reconnecting', { 'last-saved': end.revision })
      await untilResponse(options, () => newest(options))
      start = end
      continue
    }
    const fields = { 'last-saved': end.saved.revision }
    if (end.history === 'different' && isFirst) {
      const others = 'of another cluster, or of this one before it was restored'
      throw new Error(
        (await severalClusters(options)) ?? `${dir} has backups ${others}: choose an empty directory`,
      )
    }
    // A response from another cluster is no reason to abandon this cluster's history.
    if ((await untilOneCluster(options)) || end.history === 'doubtful') {
      start = end.saved
      continue
    }
    if (end.history === 'different') {
      const moved = { ...fields, 'earlier-backups': await retryWhileFull(options, () => backups.setAside()) }
      logLine(
        io,
        'error',
        'the cluster was restored or replaced; a new history starts with a new snapshot',
        moved,
      )
    } else if (end.history === 'compacted') {
      logLine(
        io,
        'error',
        'changes were compacted before they could be saved; a new snapshot follows',
        fields,
      )
    }
    start = { ...(await untilResponse(options, () => newest(options))), isComplete: false }
  }
}

/**
 * Returns where the saved changes end, or `now` if there are none. After corruption in the newest change file that is
 * the last restorable revision, so that the cluster's history replaces what was lost.
 */
async function startOf(backups: Backups, now: Position, { io }: KeepOptions): Promise<Start> {
  const last = (await backups.lastChange()) ?? now
  const point = await backups.approach()
  warnOfFaults(backups, point?.faults.filter(({ isCorrupt }) => isCorrupt) ?? [], loggerOf(io))
  if (point === undefined || point.revision < (backups.changes.at(-1)?.revision ?? 0)) {
    return { ...last, isComplete: false }
  }
  return { clusterId: last.clusterId, revision: point.revision, isComplete: true }
}

/**
 * Saves the changes after `start` until the watch stream breaks. @returns where to resume, or why that is impossible
 */
async function keepDuringWatch(backups: Backups, start: Start, options: KeepOptions): Promise<Start | Break> {
  const { clusterId } = start
  const watcher = watchAfter(options, start.revision)
  try {
    // Open the stream first, so that it cannot reach a cluster that was restored after the comparison.
    await watcher.created
    const history = await untilResponse(options, async () => {
      if (start.isComplete) return compareHistory(options, backups, start)
      return contradicts(await newest(options), start) ? 'different' : 'same'
    })
    if (history !== 'same') return { history, saved: start }
    const writer = await retryWhileFull(options, () => beginWriter(backups, start, options))
    const saved = (): Start => ({ clusterId, revision: writer.revision, isComplete: writer.isComplete })
    try {
      await followCluster({ ...options, clusterId, backups, writer }, watcher)
      return saved()
    } catch (error) {
      if (error instanceof CompactedError) return { history: 'compacted', saved: saved() }
      if (error instanceof V2WentBackError) return { history: 'different', saved: saved() }
      if (error instanceof OtherClusterError) return { history: 'doubtful', saved: saved() }
      throw error
    } finally {
      await writer.close()
    }
  } finally {
    watcher.cancel()
  }
}

async function beginWriter(backups: Backups, start: Start, { keepMs }: KeepOptions): Promise<BackupWriter> {
  try {
    return await BackupWriter.begin(backups, start, start.isComplete)
  } catch (error) {
    // Otherwise only `saveSnapshots` removes expired files, and it needs a writer.
    if (isDiskFull(error)) await backups.thin(keepMs)
    throw error
  }
}

/** Retries `request` until it succeeds. @throws if the signal aborts */
async function untilResponse<Result>(
  { io, signal }: KeepOptions,
  request: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await request()
    } catch (error) {
      if (signal.aborted) throw error
      logLine(io, 'warn', 'no member is responding', { error: callErrorText(error) })
    }
    await systemClock.sleep(RETRY_MS, signal)
  }
}
