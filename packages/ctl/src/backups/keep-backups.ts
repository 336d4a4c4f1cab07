import { rm } from 'node:fs/promises'
import { CompactedError } from '@etcd-ts/client'
import { BackupWriter, Backups, type Position, folderStore } from '@etcd-ts/data-dir'
import { makeDurableDirectory, systemClock, systemDisk } from '@etcd-ts/platform'
import { callErrorText } from '../connection/call-error.ts'
import { logLine } from '../connection/environment.ts'
import { type History, compareHistory, contradicts } from './compare-history.ts'
import { followCluster } from './follow-changes.ts'
import { type KeepOptions, RETRY_MS, newest, watchAfter, whenRoom } from './keeping.ts'
import { OtherClusterError, severalClusters, untilOneCluster } from './one-cluster.ts'

/** Where a watch begins. */
interface Start extends Position {
  /** Whether the backups restore the state at that revision. */
  readonly isComplete: boolean
}

/** Why the changes after a position cannot be saved. */
interface Break {
  /** `doubtful`: another cluster has responded, which may or may not have replaced this one. */
  readonly history: Exclude<History, 'same'> | 'doubtful'
  /** Up to where they are. */
  readonly saved: Start
}

/**
 * Keeps backups of a cluster in a folder until `signal` aborts: a snapshot now and then, and all changes as they come. It needs
 * nothing but calls that every member of etcd answers, and goes on where an earlier run has ended.
 *
 * If the cluster is restored or replaced meanwhile, the backups of its old history move to a directory of their own.
 *
 * @throws Error if, from the start, the folder has backups of another history or several clusters respond; a file system error
 */
export async function keepBackups(options: KeepOptions): Promise<void> {
  const { folder, signal } = options
  makeDurableDirectory(systemDisk, folder)
  const lock = systemDisk.lockDirectory(folder)
  try {
    const store = folderStore(folder)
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

async function keepIn(backups: Backups, options: KeepOptions): Promise<void> {
  const { folder, io, signal } = options
  let start = await firstStart(backups, await newest(options))
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const end = await keepDuringWatch(backups, start, options)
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
        (await severalClusters(options)) ?? `${folder} has backups ${others}: choose an empty folder`,
      )
    }
    // What another cluster has said is no reason to give up the history of this one.
    if ((await untilOneCluster(options)) || end.history === 'doubtful') {
      start = end.saved
      continue
    }
    if (end.history === 'different') {
      const moved = { ...fields, 'earlier-backups': await whenRoom(options, () => backups.setAside()) }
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

/** Returns where an earlier run has ended, or else where the cluster is `now`. */
async function firstStart(backups: Backups, now: Position): Promise<Start> {
  const last = await backups.lastChange()
  if (backups.snapshots.length === 0) return { ...(last ?? now), isComplete: false }
  const { revision } = await backups.find()
  const isComplete = revision >= (last?.revision ?? 0)
  return { clusterId: (last ?? now).clusterId, revision: isComplete ? revision : last!.revision, isComplete }
}

/** Saves the changes after `start` for as long as one watch stream lasts. @returns where the next one begins, or why none can */
async function keepDuringWatch(backups: Backups, start: Start, options: KeepOptions): Promise<Start | Break> {
  const { clusterId } = start
  const watcher = watchAfter(options, start.revision)
  try {
    // The stream comes first, so that it cannot lead to a cluster that was restored after the comparison.
    await watcher.created
    const history = await untilResponse(options, async () => {
      if (start.isComplete) return compareHistory(options, backups, start)
      return contradicts(await newest(options), start) ? 'different' : 'same'
    })
    if (history !== 'same') return { history, saved: start }
    const writer = await whenRoom(options, () => BackupWriter.begin(backups, start, start.isComplete))
    const saved = (): Start => ({ clusterId, revision: writer.revision, isComplete: writer.isComplete })
    try {
      await followCluster({ ...options, clusterId, backups, writer }, watcher)
      return saved()
    } catch (error) {
      if (error instanceof CompactedError) return { history: 'compacted', saved: saved() }
      if (error instanceof OtherClusterError) return { history: 'doubtful', saved: saved() }
      throw error
    } finally {
      await writer.close()
    }
  } finally {
    watcher.cancel()
  }
}

/** Repeats requests until they succeed. @throws when the signal aborts */
async function untilResponse<Result>(
  { io, signal }: KeepOptions,
  request: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await request()
    } catch (error) {
      if (signal.aborted) throw error
      logLine(io, 'warn', 'no member responds', { error: callErrorText(error) })
    }
    await systemClock.sleep(RETRY_MS, signal)
  }
}
