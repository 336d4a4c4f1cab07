import { type Entry, type HardState, NONE, type Snapshot } from '../messages.ts'
import type { SimRandom } from './sim-random.ts'

/** What a member finds when it starts. `entries` have no gap and reach down to the snapshot's index or below it. */
export interface StoredState {
  hardState: HardState
  snapshot: Snapshot | undefined
  entries: Entry[]
}

/** One write to the log. A `checkpoint` is a snapshot that replaces no entries. */
export interface StoreWrite {
  readonly hardState?: HardState | undefined
  readonly entries?: readonly Entry[]
  readonly snapshot?: Snapshot | undefined
  readonly checkpoint?: Snapshot
}

/**
 * A member's persistent storage, which outlives its processes. A write is durable once `synced` has reached its
 * number; a crash may lose later writes, entirely or in part.
 */
export interface MemberStore {
  /** Opens the store for a new process. @throws StoreDamage if it detects that durable data is missing */
  open(): StoredState
  /** @returns the number of the write, for `sync`; the first one of a process is 1 */
  write(write: StoreWrite): number
  /** Starts to sync the writes up to number `upTo`. */
  sync(upTo: number): void
  /** The number of the last write that is durable. */
  readonly synced: number
  /** Simulates a crash of the process. */
  crash(random: SimRandom): void
  /** What would survive any crash. */
  readonly durable: StoredState
}

/** The store has detected the loss of data that was durable. */
export class StoreDamage extends Error {
  override readonly name = 'StoreDamage'
}

export function emptyState(): StoredState {
  return { hardState: { term: 0, vote: NONE, commit: 0 }, snapshot: undefined, entries: [] }
}

export function isBlank({ hardState, snapshot, entries }: StoredState): boolean {
  return hardState.term === 0 && snapshot === undefined && entries.length === 0
}

/** Changes `state` as `write` does. */
export function applyWrite(state: StoredState, write: StoreWrite): void {
  const { hardState, entries, snapshot, checkpoint } = write
  if (snapshot !== undefined) {
    state.snapshot = snapshot
    state.entries = []
  }
  if (checkpoint !== undefined) state.snapshot = checkpoint
  const first = entries?.[0]?.index
  if (entries !== undefined && first !== undefined) {
    const keep = state.entries.length === 0 ? 0 : first - state.entries[0]!.index
    state.entries.length = Math.min(Math.max(keep, 0), state.entries.length)
    state.entries.push(...entries)
  }
  if (hardState !== undefined) state.hardState = hardState
}

/** Whether `state` has the entry of `index` and `term`, or a snapshot that includes it. */
export function holdsEntry({ snapshot, entries }: StoredState, index: number, term: number): boolean {
  if (snapshot !== undefined && snapshot.metadata.index >= index) return true
  const first = entries[0]?.index ?? 0
  return entries[index - first]?.term === term
}
