import type { KeyRange } from '../index/leaf-ranges.ts'
import { type LateBatches, type Round, WANTS_END, type WatchBatch, type WatchEvent } from './event.ts'

/**
 * | state | the watcher | leaves when |
 * | --- | --- | --- |
 * | `new` | is not in the hub yet | it is added |
 * | `synced` | has every event so far | it cannot be sent an event now, or the changes are not listed |
 * | `lookup` | is queued to find its events through the key index | it has them all, they are too many, or its receiver is full |
 * | `gathered` | waits for other new watchers, to share a pass over the history | their burst ends |
 * | `waiting` | is queued for a span of the history | it has caught up, or its receiver is full |
 * | `held` | has a full receiver | the receiver resumes |
 * | `paused` | has every event up to its receiver's barrier | the barrier is lifted |
 * | `gone` | was removed | never |
 *
 * Waiting for the disk is no state: the watcher keeps its place in its queue, and is passed over (`Watcher.coldTasks`).
 */
export type WatcherState = 'new' | 'synced' | BehindState | 'gone'
export type BehindState = 'lookup' | 'gathered' | 'waiting' | 'held' | 'paused'

/** The states that may follow each state. */
export const TRANSITIONS: Readonly<Record<WatcherState, readonly WatcherState[]>> = {
  new: ['synced', 'lookup'],
  synced: ['lookup', 'waiting', 'held', 'paused', 'gone'],
  lookup: ['synced', 'gathered', 'waiting', 'held', 'paused', 'gone'],
  gathered: ['waiting', 'gone'],
  waiting: ['synced', 'held', 'paused', 'gone'],
  held: ['lookup', 'waiting', 'paused', 'gone'],
  paused: ['lookup', 'waiting', 'gone'],
  gone: [],
}

export function isBehind(state: WatcherState): state is BehindState {
  return state !== 'synced' && state !== 'new' && state !== 'gone'
}

/** The watchers of one `BehindState`. A `Set` is one. */
export interface WatcherQueue {
  add(watcher: Watcher): void
  /** @returns whether it was in the queue */
  delete(watcher: Watcher): boolean
}

/** Receives the events of several watchers, typically those of one stream, and applies backpressure. */
export abstract class WatchReceiver {
  /** If set, no new batch is sent until `WatchHub.resume` is called. */
  isFull = false
  /** The number of its watchers that are behind. */
  behind = 0
  /** No event after this revision is sent. See `WatchHub.setBarrier`. */
  barrier = Infinity
  /** Those of its watchers that are behind only because of the barrier. */
  readonly paused = new Set<Watcher>()

  /** Whether every watcher is synced or has reached the barrier. */
  get isCaughtUp(): boolean {
    return this.behind === this.paused.size
  }

  /** The batch is shared with other receivers. @returns false if the receiver is now full */
  abstract send(watcher: Watcher, batch: WatchBatch): boolean
  /** Called when the watcher's next revision is too large to be sent. The receiver must remove the watcher. */
  abstract overflowed(watcher: Watcher): void
  /** Called after the watcher was removed, because the compaction at `revision` discarded events that it needs. */
  abstract compacted(watcher: Watcher, revision: number): void
  /** Called when the hub has processed `resume`. */
  abstract resumed(): void
  /**
   * Called before the receiver gets a batch.
   *
   * @returns false if it cannot take it yet. It then counts as full, and must call `WatchHub.resume` later
   */
  isReadyFor?(batch: WatchBatch): boolean
  /**
   * Whether a full receiver takes this batch for a further watcher, because it holds it already. The history would
   * otherwise be read once for each of its watchers.
   */
  takesAgain?(batch: WatchBatch): boolean
  /** Called when a watcher has read more of the history, with or without events, and before it is synced. */
  advanced?(watcher: Watcher): void
  /** Called when `isCaughtUp` becomes true. It must not call the hub synchronously. */
  caughtUp?(): void
}

/** etcd buffers this many responses for a stream. Beyond them it merges revisions, so no client can rely on more. */
const LATE_REVISIONS_MAX = 128

export class Watcher {
  readonly receiver: WatchReceiver
  /** The requested start revision; 0 means from now on. */
  readonly start: number
  /** Bits of `Wants`. */
  readonly wants: number
  /** No event before this revision is sent. For an unsynced watcher, all events from it are outstanding. */
  next = 0
  state: WatcherState = 'new'
  /**
   * Positive while a formerly synced watcher is behind, and compactions wait for it: how much longer it may be held.
   */
  graceMs = 0
  /** Since it was last synced: its revisions that were read while it was more than a span of history behind. */
  lateRevisions = 0
  /** The revisions before this one have been counted there. What a full receiver has left is read again, and counts only once. */
  lateUntil = 0
  /** While it is waiting: the number of the span of history during which it was queued or last served. */
  waitsSinceSpan = 0
  /** While this equals `next`, the watcher has more events outstanding, or is likely to. */
  busyAt = 0
  /** The number of tasks in `ColdWatchers` that it waits for. */
  coldTasks = 0
  /** While this equals `next`, its span of history is known to be cold. */
  coldAt = 0
  /** How often its lookup has waited for the disk since it last made progress. */
  coldTries = 0
  /** Cleared whenever events are sent. */
  isQuiet = true
  /** Set while the watcher is registered with the hub. */
  group: WatchGroup | undefined = undefined
  /** Links in the group's list of synced watchers. */
  older: Watcher | undefined = undefined
  newer: Watcher | undefined = undefined

  constructor(receiver: WatchReceiver, start: number, wants: number) {
    this.receiver = receiver
    this.start = start
    this.wants = wants
  }

  /** Watchers of a group with the same kind can share encoded batches. */
  get batchKind(): number {
    return this.keepsUp ? this.wants + WANTS_END : this.wants
  }

  /** Whether a watcher that reads the history still gets one response per revision. Merged ones let it catch up. */
  get keepsUp(): boolean {
    return this.graceMs > 0 && this.lateRevisions <= LATE_REVISIONS_MAX
  }
}

/** Sorts after every latin1 string. */
export const NO_END = '\u0100'
const NO_EVENTS: WatchEvent[] = []
const NO_BATCHES: (WatchBatch | undefined)[][] = []

/** All watchers of one key or range, and the current round of the synced ones. */
export class WatchGroup implements Round {
  readonly key: string
  /** Empty for a single key. */
  readonly end: string
  /** The head of a linked list of its synced watchers. Most groups have only one, so an array would waste memory. */
  synced: Watcher | undefined = undefined
  members = 0
  events: WatchEvent[] = NO_EVENTS
  batches: ((WatchBatch | undefined)[] | undefined)[] = NO_BATCHES
  late: LateBatches | undefined = undefined

  constructor(key: string, end: string) {
    this.key = key
    this.end = end
  }

  get range(): KeyRange {
    const { key, end } = this
    return { key: Buffer.from(key, 'latin1'), rangeEnd: Buffer.from(end === NO_END ? '\0' : end, 'latin1') }
  }

  get isTouched(): boolean {
    return this.events !== NO_EVENTS
  }

  touch(): void {
    this.events = []
    this.batches = []
  }

  addSynced(watcher: Watcher): void {
    const older = this.synced
    watcher.older = older
    if (older !== undefined) older.newer = watcher
    this.synced = watcher
  }

  removeSynced(watcher: Watcher): void {
    const { older, newer } = watcher
    if (newer === undefined) this.synced = older
    else newer.older = older
    if (older !== undefined) older.newer = newer
    watcher.older = undefined
    watcher.newer = undefined
  }

  endRound(): void {
    this.events = NO_EVENTS
    this.batches = NO_BATCHES
    this.late = undefined
  }
}
