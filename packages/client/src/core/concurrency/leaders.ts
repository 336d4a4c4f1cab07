import { ApiError, compareBytes, etcdserverpb, mvccpb } from '@etcd-ts/api'
import type { CallOptions } from '../caller.ts'
import type { TransportClient } from '../transport-client.ts'
import { isGap, type WatchOptions } from '../watch/watch-types.ts'
import { ownerRange, queueOf } from './contender.ts'

const { FilterType, RangeResponse } = etcdserverpb
const { EventType } = mvccpb

/**
 * Returns the key and value of the current leader of the election `name`.
 *
 * @throws ApiError `electionNoLeader` if there is none
 */
export async function leaderOf(
  client: TransportClient,
  name: Uint8Array,
  options?: CallOptions,
): Promise<etcdserverpb.RangeResponse> {
  const response = await client.kv.range(ownerRange(name), options)
  if (response.kvs.length === 0) throw new ApiError('electionNoLeader')
  return response
}

/**
 * Observes the election `name`. For each leader that it finds, yields the current value and then every later one, in
 * order. Each response has one key-value; ignore `more` and `count`.
 *
 * @param options `signal` stops it with `contextCanceled`
 * @param range sends the reads, for a caller with its own retry policy
 * @throws ApiError or RpcError as a watcher does, except that compacted history is skipped
 */
export async function* observeLeaders(
  client: TransportClient,
  name: Uint8Array,
  options: Pick<CallOptions, 'signal'> = {},
  range = (request: etcdserverpb.RangeRequestInit): Promise<etcdserverpb.RangeResponse> =>
    client.kv.range(request, options),
): AsyncGenerator<etcdserverpb.RangeResponse, never> {
  let shown: mvccpb.KeyValue | undefined
  for (;;) {
    const read = await range(ownerRange(name))
    const watchOptions = { ...options, requireLeader: true, timeline: client.timeline }
    const found = read.kvs.length > 0 ? read : await firstCandidate(client, name, read, watchOptions)
    const leader = found?.kvs[0]
    if (found === undefined || leader === undefined) continue
    // After a compaction or restore, the read may return a value that was already yielded.
    if (!isSame(leader, shown)) yield RangeResponse.create({ header: found.header, kvs: [leader] })
    shown = leader
    const request = { key: leader.key, startRevision: BigInt(found.header!.revision + 1) }
    try {
      changes: for await (const { header, events } of client.watch(request, {
        ...watchOptions,
        noGap: true,
      })) {
        for (const { type, kv } of events) {
          if (type === EventType.DELETE) break changes
          // Like etcd's Go client, keep the other fields of the first read.
          yield { ...read, header, kvs: [kv!] }
          shown = kv
        }
      }
    } catch (error) {
      if (!isGap(error)) throw error
    }
  }
}

function isSame(one: mvccpb.KeyValue, other: mvccpb.KeyValue | undefined): boolean {
  return (
    one.modRevision === other?.modRevision &&
    compareBytes(one.key, other.key) === 0 &&
    compareBytes(one.value, other.value) === 0
  )
}

/**
 * Waits for the first candidate.
 *
 * @returns undefined if a compaction or restore may have hidden it
 */
async function firstCandidate(
  client: TransportClient,
  name: Uint8Array,
  { header }: etcdserverpb.RangeResponse,
  options: WatchOptions,
): Promise<etcdserverpb.RangeResponse | undefined> {
  const request = {
    ...queueOf(name),
    startRevision: BigInt(header!.revision + 1),
    filters: [FilterType.NODELETE],
  }
  try {
    for await (const { header, events } of client.watch(request, options)) {
      const kv = events[0]?.kv
      // The response may contain later candidates too, so report the revision of this event.
      if (kv !== undefined)
        return RangeResponse.create({ header: { ...header, revision: kv.modRevision }, kvs: [kv] })
    }
  } catch (error) {
    if (!isGap(error)) throw error
  }
  return undefined
}
