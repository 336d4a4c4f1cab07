/**
 * Finds the state that a snapshot and its changes have at a revision or a time.
 *
 * etcd does not record when a change was made. It was after the progress record before it, and before it arrived. The
 * two are close together unless the backup had fallen behind.
 */
import type { ChainRecord, ChangeChain, ChangeFault } from './change-chain.ts'
import { findRow, isProgress } from './change-file.ts'

/** A restore to a time is rejected unless it has all changes that were made this long before that time. */
const TIME_ERROR_MS_MAX = 1000
/** The longest gap before a change file of the older form during which the backup is assumed to have kept running. */
const PAUSE_MS_MAX = 5000

export interface BackupFile {
  readonly name: string
  /** When the snapshot was complete, or the change file was started. */
  readonly timeMs: number
  readonly revision: number
}

/** The point to restore. With neither field, it is the latest state. */
export interface RestoreTarget {
  readonly revision?: number | undefined
  readonly timeMs?: number | undefined
}

export interface RestorePoint {
  readonly revision: number
  /** The state includes all changes up to this time. */
  readonly timeMs: number
  /** The latest intact snapshot at or before it. */
  readonly snapshot: BackupFile
  /** Whether changes must be replayed on top of the snapshot's database. */
  readonly hasChanges: boolean
  /** Records that arrived after this time are excluded. */
  readonly untilMs: number
  /** Whether the state is the target. Otherwise it is the last one known to precede the target. */
  readonly isTarget: boolean
  /** Whether the target time was matched on the assumption that the backup had not fallen behind. */
  readonly isTimeAssumed: boolean
  /** Whether v2 changes at `revision` are excluded. Only a time can select such a state. */
  readonly hasLaterV2: boolean
  /** What could not be read on the way. It cost no change to a key up to `revision`. */
  readonly faults: readonly ChangeFault[]
}

/** Follows the changes after a snapshot as far as possible toward a target. */
export function rollForward(snapshot: BackupFile, chain: ChangeChain, target: RestoreTarget): RestorePoint {
  const { revision: wanted = Infinity, timeMs: untilMs = Infinity } = target
  let { revision } = snapshot
  /** All changes made up to this time are at or below `revision`. */
  let completeMs = 0
  let hasChanges = false
  /** The first change that arrived after `untilMs`. */
  let next: ChainRecord | undefined
  for (const record of chain.records()) {
    if (revision === wanted && record.revision > wanted) break
    const isLater = record.timeMs > untilMs
    if (isLater && (record.revision > revision || findRow(record)?.bucket === 'v2')) {
      next = record
      break
    }
    if (isProgress(record) || record.olderFileMs !== undefined) completeMs = record.timeMs || completeMs
    if (isLater && completeMs >= untilMs) break
    if (isLater) continue
    revision = Math.min(record.revision, wanted)
    hasChanges ||=
      revision > snapshot.revision ||
      findRow(record, ({ bucket }) => bucket === 'lease' || bucket === 'compaction') !== undefined
  }
  const { faults } = chain
  let isTarget = !chain.isBroken
  if (target.revision !== undefined) isTarget = revision === wanted
  if (target.timeMs !== undefined) {
    isTarget = completeMs >= untilMs
    if (next?.olderFileMs !== undefined) {
      const pauseMs = next.olderFileMs - Math.max(completeMs, snapshot.timeMs)
      isTarget ||= next.olderFileMs <= untilMs || pauseMs < PAUSE_MS_MAX
    } else if (next !== undefined) isTarget ||= next.timeMs - completeMs <= TIME_ERROR_MS_MAX
    isTarget &&= !hasChangeBefore(chain, { revision, timeMs: untilMs - TIME_ERROR_MS_MAX })
  }
  const timeMs = isTarget && target.timeMs !== undefined ? untilMs : completeMs || snapshot.timeMs
  const isTimeAssumed = next?.olderFileMs !== undefined
  const hasLaterV2 = next?.revision === revision
  return { revision, timeMs, snapshot, hasChanges, untilMs, isTarget, isTimeAssumed, hasLaterV2, faults }
}

/** Whether a change after `revision` is dated before `timeMs`. If the clock was set back, it can follow later times. */
function hasChangeBefore(chain: ChangeChain, { revision, timeMs }: Omit<BackupFile, 'name'>): boolean {
  for (const record of chain.records()) {
    const hasKeys = findRow(record, ({ bucket }) => bucket === 'key') !== undefined
    if (hasKeys && record.revision > revision && record.timeMs < timeMs) return true
  }
  return false
}
