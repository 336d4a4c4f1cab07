import { mvccpb } from '@etcd-ts/api'
import { sleep } from '../core/clock.ts'
import type { TransportClient } from '../core/transport-client.ts'
import { CompactedError, type Watcher } from '../core/watch/watch-types.ts'
import { type KeyRange, keyValuesAt } from './key-values-at.ts'

type HistoryClient = Pick<TransportClient, 'kv' | 'watch' | 'clock'>

/** Longer than the 100 ms interval at which etcd catches up unsynced watchers. */
const ROUND_MS = 150

/**
 * Yields every uncompacted event of a range in revision order, including deletions and the history of deleted keys.
 * If the history is compacted, it starts with each key's value at the compaction revision. Requires etcd 3.4 or
 * later.
 *
 * @throws ApiError; CompactedError if a compaction overtakes the reader
 */
export async function* historyOf(
  client: HistoryClient,
  range: KeyRange,
): AsyncGenerator<mvccpb.Event, void, undefined> {
  const { header } = await client.kv.range({ ...range, countOnly: true })
  const end = header?.revision ?? 0
  let isFirst = true
  try {
    for await (const event of changesFrom(client, range, { from: 1, end })) {
      isFirst = false
      yield event
    }
  } catch (error) {
    if (!isFirst || !(error instanceof CompactedError)) throw error
    const { compactRevision } = error
    yield* await keptBy(client, range, compactRevision)
    yield* changesFrom(client, range, { from: compactRevision + 1, end })
  }
}

/** The key-values that were current at the compaction revision, as put events. */
async function keptBy(
  { kv }: HistoryClient,
  range: KeyRange,
  compactRevision: number,
): Promise<mvccpb.Event[]> {
  const kept: mvccpb.Event[] = []
  for await (const keyValue of keyValuesAt(kv, range, BigInt(compactRevision))) {
    kept.push(mvccpb.Event.create({ type: mvccpb.EventType.PUT, kv: keyValue }))
  }
  return kept.sort((a, b) => a.kv!.modRevision - b.kv!.modRevision)
}

/** Yields the events from revision `from` to `end`, inclusive. */
async function* changesFrom(
  client: HistoryClient,
  range: KeyRange,
  { from, end }: { readonly from: number; readonly end: number },
): AsyncGenerator<mvccpb.Event, void, undefined> {
  if (from > end) return
  const watcher = client.watch({ ...range, startRevision: BigInt(from) }, { ownStream: true })
  const over = new AbortController()
  void pollProgress(client, range, watcher, over.signal)
  let responses = 0
  try {
    for await (const { events, header } of watcher) {
      for (const event of events) {
        if (event.kv!.modRevision > end) return
        yield event
      }
      const last = events.at(-1)?.kv?.modRevision
      if (last === end) return
      if (last !== undefined) responses = 0
      else if ((header?.revision ?? 0) >= end && ++responses === 2) return
    }
  } finally {
    over.abort()
  }
}

/**
 * Requests progress notifications until `signal` aborts. The watcher has caught up once two arrive with no event
 * between them.
 *
 * One is not enough, because etcd before 3.4.25 and 3.5.8 sends them ahead of pending events. Creating a second
 * watcher acts as a barrier: those versions create none while they are reading events for unsynced watchers.
 */
async function pollProgress(
  client: HistoryClient,
  range: KeyRange,
  watcher: Watcher,
  signal: AbortSignal,
): Promise<void> {
  while (await sleep(client.clock, ROUND_MS, signal)) {
    const other = client.watch(range)
    await other.created
    other.cancel()
    watcher.requestProgress()
  }
}
