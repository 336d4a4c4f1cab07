import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { ApiError } from '@etcd-ts/api'
import { v2IndexIn } from '@etcd-ts/data-dir'
import { withCheckedDigest, writeFileFrom } from '@etcd-ts/data-dir/saving'
import { isDiskFull, isSyncFailure, systemClock, systemDisk, TIMER_MS_MAX } from '@etcd-ts/platform'
import { callErrorText } from '../connection/call-error.ts'
import { logLine } from '../connection/environment.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Keeping } from './keeping.ts'
import { hashOfMember } from './member-hash.ts'
import { catchUp } from './progress.ts'
import type { V2Poll } from './v2-poll.ts'

/** The longest delay before a retry, after all members have failed. */
const RETRY_MS_MAX = 60_000
/** A member whose disk hangs responds to pings, but sends no snapshot. The limit for a chunk, in command timeouts. */
const CHUNK_TIMEOUTS = 12

/** Saves snapshots when they are due, and removes expired ones. After a failure it tries the next member. */
export async function saveSnapshots(keeping: Keeping, v2: V2Poll): Promise<void> {
  const { client, backups, writer, everyMs, keepMs, io, signal } = keeping
  const countMin = Math.ceil(keepMs / everyMs)
  for (let attempt = 0, isFull = false; !signal.aborted;) {
    const newestMs = writer.isComplete ? writer.snapshotMs : 0
    const waitMs = newestMs + everyMs - Date.now()
    // A longer wait means that the clock has been set back, so the age of the newest snapshot is unknown.
    if (waitMs > 0 && waitMs <= everyMs) {
      await systemClock.sleep(Math.min(waitMs, TIMER_MS_MAX), signal)
      continue
    }
    const endpoint = client.endpoints[attempt++ % client.endpoints.length]!
    try {
      // Expired files may be what leaves no room for the snapshot.
      await backups.thin(keepMs, isFull ? 0 : countMin - 1)
      const path = await saveSnapshot(keeping, v2, endpoint)
      isFull = false
      io.out(`Snapshot saved at ${path}\n`)
      await backups.thin(keepMs, countMin)
    } catch (error) {
      if (signal.aborted) return
      // Some file systems, such as NFS, report a full disk only at the sync.
      isFull = isDiskFull(error) || isSyncFailure(error)
      const text = error instanceof Error && 'syscall' in error ? fileErrorText(error) : callErrorText(error)
      logLine(io, 'error', 'the backup failed and does not count', { endpoint, error: text })
      if (attempt % client.endpoints.length === 0)
        await systemClock.sleep(Math.min(everyMs, RETRY_MS_MAX), signal)
    }
  }
}

/** Gives up on a transfer that makes no progress, if there is another member to try. */
async function* snapshotOf(
  { client, timeoutMs, signal }: Keeping,
  endpoint: string,
): AsyncGenerator<Uint8Array> {
  const stalled = new AbortController()
  const limitMs = Math.min(client.endpoints.length > 1 ? CHUNK_TIMEOUTS * timeoutMs : Infinity, TIMER_MS_MAX)
  const startTimer = () => systemClock.setTimer(limitMs, () => stalled.abort())
  let timer = startTimer()
  try {
    for await (const chunk of client.maintenance.snapshot(endpoint, {
      signal: AbortSignal.any([signal, stalled.signal]),
    })) {
      timer.cancel()
      yield chunk
      timer = startTimer()
    }
  } catch (error) {
    throw stalled.signal.aborted ? new ApiError('contextDeadlineExceeded') : error
  } finally {
    timer.cancel()
  }
}

/** @returns its path */
async function saveSnapshot(keeping: Keeping, v2: V2Poll, endpoint: string): Promise<string> {
  const { client, backups, writer, timeoutMs, signal } = keeping
  const { store } = backups
  // Check first: a stream would hang on an unresponsive member, and a learner does not serve the hash needed for
  // verification.
  const { header, isLearner, leader } = await client.maintenance.status(endpoint, { timeoutMs, signal })
  // After a restore, a member of the old cluster may still be running.
  if (header?.clusterId !== keeping.clusterId) throw new Error('the member belongs to another cluster')
  if (isLearner) throw new ApiError('notSupportedForLearner')
  // A partitioned member serves snapshots too. Its revision does not show that it lacks changes to users and roles.
  if (leader === 0n) throw new ApiError('noLeader')
  try {
    systemDisk.makeDirectory(store.drafts)
    const draft = join(store.drafts, 'snapshot.db')
    const chunks = snapshotOf(keeping, endpoint)
    await writeFileFrom(systemDisk, draft, withCheckedDigest(chunks))
    const member = await hashOfMember(keeping, endpoint, 0)
    // Later v2 changes need a store to follow. A snapshot has none if it was empty, or if the member runs etcd.
    const hasV2Data = v2IndexIn(draft) > 0
    const timeMs = await catchUp(keeping, v2, { whole: !hasV2Data && writer.v2Index > 0 })
    if (hasV2Data) v2.reportIfUnimplemented()
    const { name } = await writer.add(draft, member, timeMs)
    return await store.fetch(name)
  } finally {
    await rm(store.drafts, { recursive: true, force: true })
  }
}
