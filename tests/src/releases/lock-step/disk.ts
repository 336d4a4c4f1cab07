import type { SavedState, SnapshotMetadata, Write } from './core.ts'

export const VOTERS_MAX = 5

/** Returns what a member finds on its disk once `write` is durable. */
export function withWrite(saved: SavedState, write: Omit<Write, 'sequence' | 'isAwaited'>): SavedState {
  const { hardState = saved.hardState, snapshot, entries } = write
  const from = entries[0]?.index ?? Infinity
  const kept = snapshot === undefined ? saved.entries.filter(({ index }) => index < from) : []
  return { hardState, snapshot: snapshot?.metadata ?? saved.snapshot, entries: kept.concat(entries) }
}

/** Adds a snapshot of the member's own state. As in a WAL, some entries before it stay. */
export function withSnapshot(saved: SavedState, snapshot: SnapshotMetadata): SavedState {
  return { ...saved, snapshot, entries: saved.entries.filter(({ index }) => index > snapshot.index - 3) }
}

/** Only the commit index of the founding entries has to be durable. */
export function withoutCommit(saved: SavedState): SavedState {
  const commit = Math.min(saved.hardState.commit, VOTERS_MAX)
  return { ...saved, hardState: { ...saved.hardState, commit } }
}

/** Drops the entries after `last`, as a start from an older copy of the disk does. */
export function withoutTail(saved: SavedState, last: number): SavedState {
  const hardState = { ...saved.hardState, commit: Math.min(saved.hardState.commit, last) }
  return { ...saved, hardState, entries: saved.entries.filter(({ index }) => index <= last) }
}
