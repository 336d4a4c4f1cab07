/** Backs up a cluster for the lifetime of one watch stream. */
import type { Watcher } from '@etcd-ts/client'
import type { PolledState } from '@etcd-ts/data-dir'
import { isDiskFull, systemClock } from '@etcd-ts/platform'
import { callErrorText } from '../connection/call-error.ts'
import { logLine } from '../connection/environment.ts'
import { watchBatches } from './watch-batches.ts'
import { fileErrorText } from '../process/file-error.ts'
import { CompactionPoll } from './compaction-poll.ts'
import { contradicts } from './compare-history.ts'
import { type Keeping, isFileError, newest, retryWhileFull } from './keeping.ts'
import { LeasePoll } from './lease-poll.ts'
import { writeMetrics } from './metrics-file.ts'
import { OtherClusterError, checkCluster } from './one-cluster.ts'
import { catchUp, recordProgress } from './progress.ts'
import { saveSnapshots } from './save-snapshots.ts'
import { V2Poll } from './v2-poll.ts'

const POLL_EVERY_MS = 500

/** `wentBack`: the cluster's revision is below the saved one. */
type PollOutcome = 'saved' | 'failed' | 'wentBack'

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
  const compactions = new CompactionPoll(keeping)
  const v2 = new V2Poll(keeping)
  let lastPoll: Promise<PollOutcome> | undefined
  const tasks = [
    followChanges(keeping, watcher, leases),
    settleChanges(keeping, leases, () => (lastPoll = poll(keeping, leases, compactions, v2))),
    recordProgress(keeping, v2),
    saveSnapshots(keeping, v2),
  ]
  try {
    await Promise.race(tasks)
  } finally {
    outer.signal.removeEventListener('abort', abort)
    abort()
    watcher.cancel()
    keeping.writer.stopWaiting()
    await Promise.allSettled(tasks)
    await lastPoll?.catch(() => undefined) // the next stream polls again
  }
}

async function followChanges(keeping: Keeping, watcher: Watcher, leases: LeasePoll): Promise<void> {
  for await (const responses of watchBatches(watcher)) {
    if (keeping.signal.aborted) return
    for (const { header } of responses) checkCluster(keeping, header)
    const events = responses.flatMap((response) => response.events)
    if (events.length === 0) continue
    const granted = await leases.newOnes(events)
    await retryWhileFull(keeping, () => keeping.writer.write(events, granted))
  }
}

/**
 * Periodically polls, syncs the changes, and advances the recovery point. A long poll, as after the expiry of many
 * leases, continues in the background. The recovery point waits for it only if a key's lease is missing.
 */
async function settleChanges(
  keeping: Keeping,
  leases: LeasePoll,
  startPoll: () => Promise<PollOutcome>,
): Promise<void> {
  const { writer, pollEveryMs = POLL_EVERY_MS, pollWaitMs = POLL_EVERY_MS, signal } = keeping
  let overdue: Promise<PollOutcome> | undefined
  let dueMs = performance.now() + pollEveryMs
  while (await systemClock.sleep(Math.max(0, dueMs - performance.now()), signal)) {
    dueMs = performance.now() + pollEveryMs
    const startedMs = Date.now()
    const polling = overdue ?? startPoll()
    const outcome = await within(pollWaitMs, polling)
    if (outcome === 'wentBack' || signal.aborted) return
    overdue = outcome === undefined ? polling : undefined
    await writer.settle(outcome === 'failed' || leases.lacksLeases ? writer.restorableMs : startedMs)
    exportMetrics(keeping)
  }
}

/** Resolves to undefined if `promise` takes longer than `timeoutMs`. */
function within<Result>(timeoutMs: number, promise: Promise<Result>): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const timer = systemClock.setTimer(timeoutMs, () => resolve(undefined))
    promise.finally(() => timer.cancel()).then(resolve, reject)
  })
}

/** Saves the changes to leases and compactions. @throws OtherClusterError, a file system error */
async function poll(
  keeping: Keeping,
  leases: LeasePoll,
  compactions: CompactionPoll,
  v2: V2Poll,
): Promise<PollOutcome> {
  const { clusterId, writer, io, signal } = keeping
  const saved = { clusterId, revision: writer.revision }
  let polled: PolledState
  try {
    const before = await newest(keeping)
    checkCluster(keeping, before)
    if (contradicts(before, saved)) return 'wentBack'
    const compaction = await compactions.poll(before.revision)
    polled = { ...(await leases.poll()), compaction }
    // The poll's result must be written after every revision that the cluster had reached by then.
    await catchUp(keeping, v2)
  } catch (error) {
    if (signal.aborted) return 'failed'
    if (error instanceof OtherClusterError || isFileError(error)) throw error
    logLine(io, 'warn', 'failed to poll the cluster', { error: callErrorText(error) })
    return 'failed'
  }
  await retryWhileFull(keeping, () => writer.writePolled(polled))
  leases.saved()
  compactions.saved()
  return 'saved'
}

function exportMetrics({ writer, metricsFile, io }: Keeping): void {
  try {
    if (metricsFile !== '') writeMetrics(metricsFile, writer)
  } catch (error) {
    if (!isDiskFull(error)) throw error
    logLine(io, 'warn', 'no disk space for the metrics', { error: fileErrorText(error) })
  }
}
