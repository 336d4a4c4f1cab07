import type { KeyRange } from '../index/leaf-ranges.ts'
import { type Round, WANTS_END, type WatchBatch, type WatchEvent } from './event.ts'

/**
 * The state of a watcher. A `synced` one has every event up to now. A `waiting` one reads history when it is its turn. A `held`
 * one would, too, but its receiver is full. A `moving` one is changing from one of these states to another.
 */
export type WatcherState = 'moving' | 'synced' | 'waiting' | 'held' | 'gone'

/** Receives the events of several watchers, for example for one stream. It can be full. */
export abstract class WatchReceiver {
  /** Whether it accepts no events until `WatchHub.resume` is called. */
  isFull = false
  /** Those of its watchers that are waiting or held. */
  behind = 0

  /**
   * Receives the next events of a watcher. Other watchers share the batch, and it is valid only until this returns.
   *
   * @returns false if it accepts no more events for now
   */
  abstract send(watcher: Watcher, batch: WatchBatch): boolean
  /**
   * Is called when the next revision is too large to be sent. The receiver has to remove the watcher, which cannot continue.
   */
  abstract overflowed(watcher: Watcher): void
  /** Is called when the watcher has ended, because a compaction at `revision` has removed events that it needs. */
  abstract compacted(watcher: Watcher, revision: number): void
  /** Is called when the receiver was full and accepts batches again. */
  abstract resumed(): void
  /**
   * Is asked before it gets a batch of more than a megabyte that takes memory of its own.
   *
   * @returns false if there is none for it now. The receiver is full then, and has to call `WatchHub.resume` later
   */
  hasMemoryFor?(sizeBytes: number): boolean
  /** Is called when `behind` has become 0. It must not call the hub before it has returned. */
  caughtUp?(): void
}

/** Watches the changes of a key or of a range of keys. */
export class Watcher {
  readonly receiver: WatchReceiver
  /** The first revision that was asked for; 0 for what follows the creation. */
  readonly start: number
  /** Bits of `Wants`. */
  readonly wants: number
  /** Nothing before this revision is sent; of a watcher that is not synced, everything from it on is still to come. */
  next = 0
  state: WatcherState = 'moving'
  /**
   * Positive if it is behind, but counts as synced for its client: it was synced before, and compactions wait for it. This is how
   * much longer it may be held until that ends.
   */
  graceMs = 0
  /** Events have been sent since it was set. */
  isQuiet = true
  /** Set while it is at the hub. */
  group: WatchGroup | undefined = undefined
  /** Its neighbours among the group's synced ones. */
  older: Watcher | undefined = undefined
  newer: Watcher | undefined = undefined

  constructor(receiver: WatchReceiver, start: number, wants: number) {
    this.receiver = receiver
    this.start = start
    this.wants = wants
  }

  /** Is the same for the watchers of a group that get the same batches from the history. */
  get batchKind(): number {
    return this.graceMs > 0 ? this.wants + WANTS_END : this.wants
  }

  /**
   * The revision in the header of events from the history. As in etcd, that is the store's for a watcher that is catching up.
   *
   * @returns undefined for that of the last event, which synced watchers get
   */
  headerRevision(storeRevision: number): number | undefined {
    return this.graceMs > 0 ? undefined : storeRevision
  }
}

/** Greater than every key, of which each character is a byte. */
export const NO_END = '\u0100'
const NO_EVENTS: WatchEvent[] = []
const NO_BATCHES: (WatchBatch | undefined)[][] = []

/** All watchers of the same key or range, with the present round of its synced ones. */
export class WatchGroup implements Round {
  readonly key: string
  /** Empty for a single key. */
  readonly end: string
  /** The newest of its synced watchers, which are linked: most groups have a single one, and an array for it would take memory. */
  synced: Watcher | undefined = undefined
  /** The number of the last piece of history that was read for some of its watchers. */
  piece = 0
  members = 0
  events: WatchEvent[] = NO_EVENTS
  batches: ((WatchBatch | undefined)[] | undefined)[] = NO_BATCHES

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
  }
}
