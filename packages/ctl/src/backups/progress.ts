/** Records how far the backup has come, which is all that tells when a change was made. */
import { systemClock } from '@etcd-ts/platform'
import { contradicts } from './compare-history.ts'
import { type Keeping, newest, retryWhileFull } from './keeping.ts'
import { OtherClusterError, checkCluster } from './one-cluster.ts'
import type { V2Poll } from './v2-poll.ts'

/** A restore to a time needs a progress record in the second before the next change. This leaves room for latency. */
const PROGRESS_EVERY_MS = 250

/**
 * Waits until the backup has all changes that the cluster has now, and writes a progress record.
 *
 * @param options see `V2Poll.poll`
 * @returns the time of that record
 * @throws ApiError, RpcError, OtherClusterError, a file system error
 */
export async function catchUp(keeping: Keeping, v2: V2Poll, options?: { whole: boolean }): Promise<number> {
  const { clusterId, writer } = keeping
  const timeMs = Date.now()
  const saved = { clusterId, revision: writer.revision }
  // First, so that they are saved at a revision that the cluster had no earlier than them.
  const v2Changes = await v2.poll(options)
  const now = await newest(keeping)
  checkCluster(keeping, now)
  if (contradicts(now, saved)) throw new Error(`the cluster has gone back to revision ${now.revision}`)
  await writer.reached(now.revision)
  if (v2Changes !== undefined) await retryWhileFull(keeping, () => writer.writeV2(v2Changes))
  await retryWhileFull(keeping, () => writer.writeProgress(timeMs))
  return timeMs
}

/** Writes progress records until the signal aborts, however long syncs and lease polls take. @throws OtherClusterError */
export async function recordProgress(keeping: Keeping, v2: V2Poll): Promise<void> {
  do {
    try {
      await catchUp(keeping, v2)
    } catch (error) {
      // The next poll makes the same call, and reports the failure.
      if (error instanceof OtherClusterError) throw error
    }
  } while (await systemClock.sleep(PROGRESS_EVERY_MS, keeping.signal))
}
