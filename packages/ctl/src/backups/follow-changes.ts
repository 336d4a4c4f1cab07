/** Backs up a cluster for the lifetime of one watch stream. */
import type { Watcher } from '@etcd-ts/client'
import type { PolledState } from '@etcd-ts/data-dir'
import { isDiskFull, systemClock } from '@etcd-ts/platform'
import { callErrorText } from '../connection/call-error.ts'
import { logLine } from '../connection/environment.ts'
import { fileErrorText } from '../process/file-error.ts'
import { CompactionPoll } from './compaction-poll.ts'
import { contradicts } from './compare-history.ts'
import { type Keeping, isFileError, newest, retryWhileFull } from './keeping.ts'
import { LeasePoll } from './lease-poll.ts'
import { writeMetrics } from './metrics-file.ts'
import { OtherClusterError, checkCluster } from './one-cluster.ts'
import { catchUp, recordProgress } from './progress.ts'
import { saveSnapshots } from './save-snapshots.ts'

const POLL_EVERY_MS = 1000

/**
 * Saves changes and snapshots until the watch stream breaks, the revision decreases, or the signal aborts.
 *
 * @throws CompactedError if changes were lost to a compaction; OtherClusterError; a file system error
 */
export async function followCluster(outer: Keeping, watcher: Watcher): Promise<void> {
  const end = new AbortController()
  const abort = (): void => end.abort()
  if (outer.signal.aborted) return
  outer.signal.addEventListener('abort', abort)
  const keeping = { ...outer, signal: end.signal }
  const leases = new LeasePoll(keeping)
  const tasks = [
    followChanges(keeping, watcher, leases),
    settleChanges(keeping, leases),
    recordProgress(keeping),
    saveSnapshots(keeping),
  ]
  try {
    await Promise.race(tasks)
  } finally {
    outer.signal.removeEventListener('abort', abort)
    abort()
    watcher.cancel()
    keeping.writer.stopWaiting()
    await Promise.allSettled(tasks)
  }
}

async function followChanges(keeping: Keeping, watcher: Watcher, leases: LeasePoll): Promise<void> {
  for await (const { header, events } of watcher) {
    checkCluster(keeping, header)
    if (events.length === 0) continue
    const granted = await leases.newOnes(events)
    await retryWhileFull(keeping, () => keeping.writer.write(events, granted))
  }
}

/** Periodically polls for leases and compactions, syncs the changes, and advances the recovery point. */
async function settleChanges(keeping: Keeping, leases: LeasePoll): Promise<void> {
  const { clusterId, writer, pollEveryMs = POLL_EVERY_MS, io, signal } = keeping
  const compactions = new CompactionPoll(keeping)
  while (await systemClock.sleep(pollEveryMs, signal)) {
    const polledMs = Date.now()
    const saved = { clusterId, revision: writer.revision }
    let polled: PolledState
    try {
      const before = await newest(keeping)
      checkCluster(keeping, before)
      if (contradicts(before, saved)) return
      polled = { ...(await leases.poll()), compaction: await compactions.poll(before.revision) }
      // The poll's result must be written after every revision that the cluster had reached by then.
      await catchUp(keeping)
    } catch (error) {
      if (signal.aborted) return
      if (error instanceof OtherClusterError || isFileError(error)) throw error
      logLine(io, 'warn', 'failed to poll the cluster', { error: callErrorText(error) })
      continue
    }
    await retryWhileFull(keeping, () => writer.writePolled(polled))
    leases.saved()
    compactions.saved()
    await writer.settle(polledMs)
    exportMetrics(keeping)
  }
}

function exportMetrics({ writer, metricsFile, io }: Keeping): void {
  try {
    if (metricsFile !== '') writeMetrics(metricsFile, writer)
  } catch (error) {
    if (!isDiskFull(error)) throw error
    logLine(io, 'warn', 'no disk space for the metrics', { error: fileErrorText(error) })
  }
}
