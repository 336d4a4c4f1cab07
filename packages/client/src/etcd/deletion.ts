import { etcdserverpb } from '@etcd-ts/api'
import { sleep } from '../core/clock.ts'
import { CompactedError } from '../core/watch/watch-types.ts'
import type { Calls } from './calls.ts'

const { FilterType } = etcdserverpb

/** Most locks are released sooner than this and never need a watcher. A late watcher still sees every change. */
const WATCH_AFTER_MS = 100
/** The pause after a member has rejected the watcher or the read. */
const PAUSE_MS = 1_000

/**
 * Waits until a key that existed at `revision` is deleted, even if it is then created again. Never rejects.
 *
 * @returns false if `signal` aborts first, or if the user is not permitted to read the key
 */
export async function deletionOf(
  calls: Calls,
  key: Uint8Array,
  revision: number,
  signal: AbortSignal,
): Promise<boolean> {
  for (
    let pauseMs = WATCH_AFTER_MS, isRetry = false;
    await sleep(calls.clock, pauseMs, signal);
    isRetry = true
  ) {
    try {
      // A compaction may have removed the deletion from the history, so only the key itself can tell.
      const seen = isRetry ? await lastSeen(calls, key, revision, signal) : revision
      if (seen === undefined) return true
      // Notifications advance the revision from which the watcher resumes, so a member need not scan days of history.
      const request = {
        key,
        startRevision: BigInt(seen + 1),
        filters: [FilterType.NOPUT],
        progressNotify: true,
      }
      for await (const { events } of calls.core.watch(request, {
        signal,
        requireLeader: true,
        noGap: true,
        timeline: calls.core.timeline,
      })) {
        if (events.length > 0) return true
      }
      pauseMs = PAUSE_MS
    } catch (error) {
      if (calls.errorOf(error, signal).reason === 'permissionDenied') break
      pauseMs = error instanceof CompactedError ? 0 : PAUSE_MS
    }
  }
  return false
}

/** The store's current revision, or undefined if the key has been deleted since `revision`. */
async function lastSeen(
  calls: Calls,
  key: Uint8Array,
  revision: number,
  signal: AbortSignal,
): Promise<number | undefined> {
  const { kvs, header } = await calls.repeatable({ signal, timeoutMs: Infinity }, (options) =>
    calls.core.kv.range({ key, keysOnly: true }, options),
  )
  return kvs[0] !== undefined && kvs[0].createRevision <= revision ? header!.revision : undefined
}
