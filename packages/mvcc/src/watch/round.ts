import type { Task } from '@etcd-ts/platform'
import {
  BATCH_HEAD_BYTES,
  EVENTS_PER_STEP,
  MESSAGE_BYTES_MAX,
  type PrevKvReader,
  type Round,
  Wants,
  type WatchBatch,
  encodeBatchInSteps,
} from './event.ts'
import type { WatchGroup, Watcher } from './watcher.ts'

/** The batches of a round that have been encoded for this watcher, or for others that need the same. */
export function batchesOf(round: Round, { next, batchKind }: Watcher): (WatchBatch | undefined)[] {
  if (next <= round.events[0]!.revision) return (round.batches[batchKind] ??= [])
  if (round.late?.next !== next || round.late.batchKind !== batchKind)
    round.late = { next, batchKind, batches: [] }
  return round.late.batches
}

/**
 * Incrementally encodes a watcher's first batch of a round that is large or may have a cold `prev_kv`. Only the first, because it may
 * fill the receiver.
 *
 * @param revision see `encodeBatchInSteps`
 */
export function* encodeFirstBatch(
  round: Round,
  watcher: Watcher,
  revision: number | undefined,
  store: PrevKvReader,
): Task<void> {
  const { events } = round
  const { next, wants, receiver } = watcher
  if ((events.length < EVENTS_PER_STEP && (wants & Wants.prevKv) === 0) || receiver.isFull) return
  const from = events.findIndex((event) => event.revision >= next)
  if (from >= 0)
    batchesOf(round, watcher)[0] ??= yield* encodeBatchInSteps(events, from, wants, revision, store)
}

/** How many revisions from `from` on have events in the round. */
export function revisionsIn({ events }: Round, from: number): number {
  let revisions = 0
  let next = from
  for (const { revision } of events) {
    if (revision < next) continue
    revisions++
    next = revision + 1
  }
  return revisions
}

/** Bounds one revision's encoded events beyond the first watcher's. Each overlapping range needs its own copy. */
const OTHER_BATCHES_BYTES_MAX = 64 * 1024 * 1024

/** The events of a large revision, for the watchers of a group that have the same filters. */
export class LargeBatch implements WatchBatch {
  readonly isCatchUp: boolean
  readonly revision: number
  /** Bits of `Wants`. */
  readonly wants: number
  readonly chunks: Uint8Array[] = []
  readonly to = Infinity
  lastRevision = 0
  count = 0
  sizeBytes = 0
  /** Set if the events exceed the maximum message size. The chunks are then discarded. */
  isTooLarge = false

  constructor({ keepsUp, wants }: Watcher, revision: number, storeRevision: number) {
    this.isCatchUp = !keepsUp
    this.revision = keepsUp ? revision : storeRevision
    this.wants = wants
  }

  get bytes(): Uint8Array {
    return Buffer.concat([new Uint8Array(BATCH_HEAD_BYTES), ...this.chunks])
  }

  /** @param part undefined if that part alone is too large to be sent */
  add(part: WatchBatch | undefined): void {
    if (part === undefined || this.sizeBytes + part.bytes.length > MESSAGE_BYTES_MAX) {
      this.isTooLarge = true
      this.chunks.length = 0
      this.sizeBytes = 0
    } else if (part.count > 0) {
      this.chunks.push(part.bytes.subarray(BATCH_HEAD_BYTES))
      this.lastRevision = part.lastRevision
      this.count += part.count
      this.sizeBytes += part.bytes.length - BATCH_HEAD_BYTES
    }
  }
}

/**
 * A revision with very many events, which are encoded as they are read. Keeping them as objects would take ten times
 * the memory, and cause long garbage-collection pauses.
 */
export class LargeRound {
  readonly revision: number
  /** By group and `Watcher.batchKind`. A batch that exceeds the memory bound is dropped. */
  readonly #batches = new Map<WatchGroup, Map<number, LargeBatch>>()
  /** Never dropped, so that each pass over the revision serves at least one watcher. */
  readonly #first: LargeBatch | undefined
  #otherBytes = 0

  constructor(revision: number, watchers: Iterable<Watcher>, storeRevision: number) {
    this.revision = revision
    for (const watcher of watchers) {
      const { group, batchKind, next } = watcher
      if (group === undefined || next > revision) continue
      const batches = this.#batches.get(group) ?? new Map<number, LargeBatch>()
      if (!batches.has(batchKind)) batches.set(batchKind, new LargeBatch(watcher, revision, storeRevision))
      this.#first ??= batches.get(batchKind)
      this.#batches.set(group, batches)
    }
  }

  /** Encodes the next events of each group. */
  *add(rounds: ReadonlyMap<WatchGroup, Round>, store: PrevKvReader): Task<void> {
    for (const [group, { events }] of rounds) {
      const batches = this.#batches.get(group)
      if (batches === undefined) continue
      for (const [kind, batch] of batches) {
        if (batch.isTooLarge) continue
        const bytesBefore = batch.sizeBytes
        batch.add(yield* encodeBatchInSteps(events, 0, batch.wants, undefined, store))
        if (batch !== this.#first) this.#otherBytes += batch.sizeBytes - bytesBefore
        if (this.#otherBytes > OTHER_BATCHES_BYTES_MAX) {
          this.#otherBytes -= batch.sizeBytes
          batches.delete(kind)
        }
        yield
      }
    }
  }

  /** @returns the watcher's events, or undefined if it needs another pass over the revision */
  batchOf(group: WatchGroup, { batchKind }: Watcher): LargeBatch | undefined {
    return this.#batches.get(group)?.get(batchKind)
  }
}
