import type { Steps } from '@etcd-ts/platform'
import {
  BATCH_HEAD_BYTES,
  MESSAGE_BYTES_MAX,
  type PrevKvReader,
  type WatchBatch,
  encodeBatchInSteps,
} from './event.ts'
import type { Round } from './round.ts'
import type { WatchGroup } from './watch-index.ts'
import type { Watcher } from './watcher.ts'

/** The events of a large revision for the watchers of a group that want the same. */
class LargeBatch implements WatchBatch {
  readonly revision: number
  readonly pieces: Uint8Array[] = []
  readonly to = Infinity
  count = 0
  #size = BATCH_HEAD_BYTES

  constructor(revision: number) {
    this.revision = revision
  }

  get bytes(): Uint8Array {
    return Buffer.concat([new Uint8Array(BATCH_HEAD_BYTES), ...this.pieces])
  }

  /** @param part undefined if that alone is too large to be sent @returns false if the whole is */
  add(part: WatchBatch | undefined): boolean {
    if (part === undefined) return false
    if (part.count > 0) this.pieces.push(part.bytes.subarray(BATCH_HEAD_BYTES))
    this.count += part.count
    this.#size += part.bytes.length - BATCH_HEAD_BYTES
    return this.#size <= MESSAGE_BYTES_MAX
  }
}

/**
 * One revision with very many events, which are encoded as they are read. Objects for a million of them would take ten times the
 * memory, and hold everybody up when garbage is collected.
 */
export class LargeRound {
  readonly revision: number
  /** By group, and by what is wanted of its events. A batch that is too large to be sent is taken out. */
  readonly #batches = new Map<WatchGroup, Map<number, LargeBatch>>()

  /** @param newest revision of the store, for the headers */
  constructor(revision: number, newest: number, watchers: readonly Watcher[]) {
    this.revision = revision
    for (const { group, wants, next } of watchers) {
      if (group === undefined || next > revision) continue
      const batches = this.#batches.get(group) ?? new Map<number, LargeBatch>()
      if (!batches.has(wants)) batches.set(wants, new LargeBatch(newest))
      this.#batches.set(group, batches)
    }
  }

  /** Encodes the next events of each group. */
  *add(rounds: ReadonlyMap<WatchGroup, Round>, readPrevKv: PrevKvReader): Steps<void> {
    for (const [group, { events }] of rounds) {
      const batches = this.#batches.get(group)
      if (batches === undefined) continue
      for (const [wants, batch] of batches) {
        if (!batch.add(yield* encodeBatchInSteps(events, 0, wants, undefined, readPrevKv)))
          batches.delete(wants)
        yield
      }
    }
  }

  /** @returns the events for one of the watchers that wait for this revision; undefined if they are too large to be sent */
  batchOf(group: WatchGroup, { wants }: Watcher): WatchBatch | undefined {
    return this.#batches.get(group)?.get(wants)
  }
}
