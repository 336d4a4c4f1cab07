/** Records how far the backup has come, which is all that tells when a change was made. */
import { systemClock } from '@etcd-ts/platform'
import { contradicts } from './compare-history.ts'
import { type Keeping, newest, retryWhileFull } from './keeping.ts'
import { OtherClusterError, checkCluster } from './one-cluster.ts'

/** A restore to a time needs a progress record in the second before the next change. This leaves room for latency. */
const PROGRESS_EVERY_MS = 250

/**
 * Waits until the backup has all changes that the cluster has now, and writes a progress record.
 *
 * @returns the time of that record
 * @throws ApiError, RpcError, OtherClusterError, a file system error
 */
export async function catchUp(keeping: Keeping): Promise<number> {
  const { clusterId, writer } = keeping
  const timeMs = Date.now()
  const saved = { clusterId, revision: writer.revision }
  const now = await newest(keeping)
  checkCluster(keeping, now)
  if (contradicts(now, saved)) throw new Error(`the cluster has gone back to revision ${now.revision}`)
  await writer.reached(now.revision)
  await retryWhileFull(keeping, () => writer.writeProgress(timeMs))
  return timeMs
}

/** Writes progress records until the signal aborts, however long syncs and lease polls take. @throws OtherClusterError */
export async function recordProgress(keeping: Keeping): Promise<void> {
  do {
    try {
      await catchUp(keeping)
    } catch (error) {
      // The next poll makes the same call, and reports the failure.
      if (error instanceof OtherClusterError) throw error
    }
  } while (await systemClock.sleep(PROGRESS_EVERY_MS, keeping.signal))
}
