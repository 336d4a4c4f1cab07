import { SKIPPED_REVISIONS } from '@etcd-ts/data-dir'

/** 2025-01-01, UTC. */
const EPOCH_MS = 1_735_689_600_000
/**
 * This must exceed a cluster's average rate of writes between two restores. Otherwise a restore after the loss of all
 * volumes could reuse revisions that clients have seen, and their watches would miss changes.
 */
const REVISIONS_PER_MS = 50
/**
 * A clock beyond this revision, which is reached in 2082, is taken to be wrong. Some clients keep only 14 digits of a
 * number, and would round every revision of the restored cluster.
 */
const CLOCK_REVISION_MAX = 9e13

/**
 * The revision at which a restored cluster starts. If every volume is lost, only the time tells two restores of one backup apart.
 *
 * @param highest the highest revision that the backup or any member knows of
 */
export function firstRevisionAfter(highest: number, wallMs: number): number {
  const least = highest + SKIPPED_REVISIONS
  const ofClock = Math.floor(wallMs - EPOCH_MS) * REVISIONS_PER_MS
  if (ofClock >= least && ofClock <= CLOCK_REVISION_MAX) return ofClock
  // The clock is wrong, or the data is from a recent restore. The result must still advance with the time.
  return least + ((((ofClock - least) % SKIPPED_REVISIONS) + SKIPPED_REVISIONS) % SKIPPED_REVISIONS)
}
