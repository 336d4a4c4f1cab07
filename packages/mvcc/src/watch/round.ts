import type { Task } from '@etcd-ts/platform'
import {
  EVENTS_PER_STEP,
  type PrevKvReader,
  type WatchBatch,
  type WatchEvent,
  encodeBatchInSteps,
} from './event.ts'
import type { Watcher } from './watcher.ts'

/** Events that the watchers of a group are told of together, and how they are sent, by `Watcher.batchKind`. */
export interface Round {
  readonly events: WatchEvent[]
  readonly batches: ((WatchBatch | undefined)[] | undefined)[]
}

/**
 * Encodes the first batch that a watcher gets of a round with many events. Its receiver may be full after that one.
 *
 * @param revision for the header; that of the last event unless it is given
 * @returns the watcher's batches; undefined if nothing has to be encoded before it is sent
 */
export function* encodeFirstBatch(
  { events, batches }: Round,
  { next, wants, batchKind, receiver }: Watcher,
  revision: number | undefined,
  readPrevKv: PrevKvReader,
): Task<(WatchBatch | undefined)[] | undefined> {
  if (events.length < EVENTS_PER_STEP || receiver.isFull) return undefined
  const isShared = next <= events[0]!.revision
  const encoded = isShared ? (batches[batchKind] ??= []) : []
  const from = isShared ? 0 : events.findIndex((event) => event.revision >= next)
  if (from >= 0) encoded[0] ??= yield* encodeBatchInSteps(events, from, wants, revision, readPrevKv)
  return encoded
}
