import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { ApiError } from '@etcd-ts/api'
import { withCheckedDigest, writeFileFrom } from '@etcd-ts/data-dir'
import { systemClock, systemDisk, TIMER_MS_MAX } from '@etcd-ts/platform'
import { callErrorText } from '../connection/call-error.ts'
import { logLine } from '../connection/environment.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Keeping } from './keeping.ts'
import { hashOfMember } from './member-hash.ts'
import { catchUp } from './progress.ts'

/** The longest delay before a retry, after all members have failed. */
const RETRY_MS_MAX = 60_000

/** Saves snapshots when they are due, and removes expired ones. After a failure it tries the next member. */
export async function saveSnapshots(keeping: Keeping): Promise<void> {
  const { client, writer, everyMs, keepMs, io, signal } = keeping
  for (let attempt = 0; !signal.aborted;) {
    const newestMs = writer.isComplete ? writer.snapshotMs : 0
    const waitMs = newestMs + everyMs - Date.now()
    if (waitMs > 0) {
      await systemClock.sleep(Math.min(waitMs, TIMER_MS_MAX), signal)
      continue
    }
    const endpoint = client.endpoints[attempt++ % client.endpoints.length]!
    try {
      // Expired files may be what leaves no room for the snapshot.
      await writer.thin(keepMs)
      const path = await saveSnapshot(keeping, endpoint)
      io.out(`Snapshot saved at ${path}\n`)
      await writer.thin(keepMs)
    } catch (error) {
      if (signal.aborted) return
      const text = error instanceof Error && 'syscall' in error ? fileErrorText(error) : callErrorText(error)
      logLine(io, 'error', 'the backup failed and does not count', { endpoint, error: text })
      if (attempt % client.endpoints.length === 0)
        await systemClock.sleep(Math.min(everyMs, RETRY_MS_MAX), signal)
    }
  }
}

/** @returns its path */
async function saveSnapshot(keeping: Keeping, endpoint: string): Promise<string> {
  const { client, backups, writer, timeoutMs, signal } = keeping
  const { store } = backups
  // Check first: a stream would hang on an unresponsive member, and a learner does not serve the hash needed for
  // verification.
  const { header, isLearner } = await client.maintenance.status(endpoint, { timeoutMs, signal })
  // After a restore, a member of the old cluster may still be running.
  if (header?.clusterId !== keeping.clusterId) throw new Error('the member belongs to another cluster')
  if (isLearner) throw new ApiError('notSupportedForLearner')
  try {
    systemDisk.makeDirectory(store.drafts)
    const draft = join(store.drafts, 'snapshot.db')
    const chunks = client.maintenance.snapshot(endpoint, { signal })
    await writeFileFrom(systemDisk, draft, withCheckedDigest(chunks))
    const member = await hashOfMember(keeping, endpoint, 0)
    const { name } = await writer.add(draft, member, await catchUp(keeping))
    return await store.fetch(name)
  } finally {
    await rm(store.drafts, { recursive: true, force: true })
  }
}
