/** The revision at which a restored cluster starts. Clients cache data by revision, so it must be new to all of them. */
import { createHash } from 'node:crypto'

/** The least first revision, and the least bump without a clock. It must exceed the number of revisions that a restore can have lost. */
export const SKIPPED_REVISIONS = 1_000_000_000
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
/** A token chooses one of this many bumps. */
const TOKEN_BUMPS = 1000
/** The clock has been beyond twice this revision since April 2026. */
const BELOW_CLOCK = TOKEN_BUMPS * SKIPPED_REVISIONS

/**
 * For a restore that one member decides. If every volume is lost, only the time tells two restores of one backup apart, so
 * the result does not run ahead of the clock unless the data already has.
 *
 * @param highest the highest revision that the backup or any member knows of
 */
export function firstRevisionAfter(highest: number, wallMs: number): number {
  const least = highest + SKIPPED_REVISIONS
  const ofClock = Math.floor(wallMs - EPOCH_MS) * REVISIONS_PER_MS
  if (ofClock > Math.max(highest, SKIPPED_REVISIONS) && ofClock <= CLOCK_REVISION_MAX) return ofClock
  // The clock is wrong, or the data is ahead of it. The result must still advance with the time.
  return least + ((((ofClock - least) % SKIPPED_REVISIONS) + SKIPPED_REVISIONS) % SKIPPED_REVISIONS)
}

/**
 * For members that are restored separately. They must get the same result, so only their flags can tell two restores apart.
 *
 * @param token `--initial-cluster-token`
 */
export function firstRevisionFor(revision: number, token: string): number {
  const choice = createHash('sha256').update(token).digest().readUInt32BE() % TOKEN_BUMPS
  // A revision that follows the clock must not run far ahead of it, or a later restore by the clock would start lower.
  const spacing = revision < BELOW_CLOCK ? SKIPPED_REVISIONS : SKIPPED_REVISIONS / TOKEN_BUMPS
  return revision + SKIPPED_REVISIONS + choice * spacing
}
