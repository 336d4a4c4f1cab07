/**
 * Encodes events as fields of a WatchResponse (`proto/etcdserverpb/rpc.proto`, `proto/mvccpb/kv.proto`):
 *
 *     5a len Event        events*
 *     Event: [08 01] 12 len kv [1a len prev_kv]        08 01: type DELETE; a PUT has none
 */
import { sizeOfPayload, writeVarint } from '@etcd-ts/api'
import { type Task, latin1 } from '@etcd-ts/platform'
import type { Change } from '../results.ts'
import type { Cold } from '../rows/cold-rows.ts'
import { KeyValueReader } from '../rows/key-value.ts'
import type { MvccStore } from '../store.ts'

const EVENTS_TAG = 0x5a
const TYPE_TAG = 0x08
const DELETE = 1
const KV_TAG = 0x12
const PREV_KV_TAG = 0x1a

/** A watcher's filters, and whether it wants the previous key-value pair. */
export const Wants = { prevKv: 1, noPut: 2, noDelete: 4 } as const
export const WANTS_END = 8

/** Headroom before the events of a batch, into which each watcher's response header is written. */
export const BATCH_HEAD_BYTES = 80

export type PrevKvReader = Pick<MvccStore, 'pairBefore' | 'waitForPairBefore'>

const reader = new KeyValueReader()

export class WatchEvent implements Change {
  readonly revision: number
  readonly deleted: boolean
  readonly kv: Uint8Array
  #prevKv: Uint8Array | undefined
  isPrevKvRead = false

  constructor(revision: number, { deleted, kv }: Change) {
    this.revision = revision
    this.deleted = deleted
    this.kv = kv
  }

  get key(): string {
    const { kv } = this
    reader.readKey(kv)
    return latin1(kv, reader.keyAt, reader.keyAt + reader.keyLength)
  }

  /** Returns the pair before the change, reading it on first use. */
  prevKv(store: PrevKvReader): Uint8Array | undefined {
    if (!this.isPrevKvRead) {
      this.isPrevKvRead = true
      this.#prevKv = store.pairBefore(this, this.revision)
    }
    return this.#prevKv
  }
}

/** The events of one revision in a batch. */
export interface BatchPart {
  readonly revision: number
  readonly count: number
  /** Where they end in the batch's `bytes`, and those of the next part start. */
  readonly end: number
}

/** The events of whole revisions, shared by all watchers of the same keys. */
export interface WatchBatch {
  /** Whether its revisions may share a response, also with those of other batches. Otherwise each is a response of its own. */
  readonly isCatchUp: boolean
  /** For the header: the store's revision if `isCatchUp`, and otherwise `lastRevision`. */
  readonly revision: number
  /** That of the last event, if there is one. */
  readonly lastRevision: number
  readonly count: number
  /** The events start at BATCH_HEAD_BYTES. The receiver may keep them, and write to the bytes before them. */
  readonly bytes: Uint8Array
  /**
   * For a large revision, the same events in chunks of whole events. The receiver may keep them, and should avoid
   * `bytes`, which would concatenate them.
   */
  readonly chunks?: readonly Uint8Array[] | undefined
  /** Undefined unless the batch has several revisions. */
  readonly parts?: readonly BatchPart[] | undefined
  /** The index of the round's first event that is not in this batch. */
  readonly to: number
}

/** A batch that reaches this size ends after the current revision. */
const BATCH_BYTES = 256 * 1024
/** The most that a batch with a response per revision takes, if each is given BATCH_HEAD_BYTES. */
const PARTS_BYTES_MAX = 16 * 1024
/** gRPC's maximum message size. Deleting a large store with `prev_kv` can exceed it. */
export const MESSAGE_BYTES_MAX = 2 ** 31 - 1

export const EVENTS_PER_STEP = 250

/** Like `encodeBatchInSteps`, but gives up at a cold `prev_kv`. */
export function encodeBatch(
  ...parameters: Parameters<typeof encodeBatchInSteps>
): { readonly kind: 'batch'; readonly batch: WatchBatch | undefined } | Cold {
  for (const steps = encodeBatchInSteps(...parameters); ;) {
    const next = steps.next()
    if (next.done === true) return { kind: 'batch', batch: next.value }
    if (next.value !== undefined) return { kind: 'cold', wait: next.value }
  }
}

/**
 * Encodes one batch of whole revisions from `events[from, ...)`, filtered by `wants`.
 *
 * @param revision the store's, if revisions may be merged; undefined for one response per revision
 * @returns undefined if a revision is too large to be sent
 */
export function* encodeBatchInSteps(
  events: readonly WatchEvent[],
  from: number,
  wants: number,
  revision: number | undefined,
  store: PrevKvReader,
): Task<WatchBatch | undefined> {
  const isWanted = (event: WatchEvent): boolean =>
    (wants & (event.deleted ? Wants.noDelete : Wants.noPut)) === 0
  const prevKvOf = (event: WatchEvent): Uint8Array | undefined =>
    (wants & Wants.prevKv) === 0 ? undefined : event.prevKv(store)
  const isCatchUp = revision !== undefined
  const parts: BatchPart[] = []
  let count = 0
  let lastRevision = 0
  let size = BATCH_HEAD_BYTES
  let to = from
  revisions: while (to < events.length && size < BATCH_BYTES) {
    const current = events[to]!.revision
    let next = to
    let added = 0
    let end = size
    for (; next < events.length && events[next]!.revision === current; next++) {
      const event = events[next]!
      if ((next - from + 1) % EVENTS_PER_STEP === 0) yield
      if (!isWanted(event)) continue
      const isUnread = (wants & Wants.prevKv) !== 0 && !event.isPrevKvRead
      const wait = isUnread ? store.waitForPairBefore(events, next) : undefined
      // Earlier responses need not wait for it.
      if (wait !== undefined && !isCatchUp && parts.length > 0) break revisions
      if (wait !== undefined) yield wait
      added++
      end += 1 + sizeOfPayload(eventSize(event, prevKvOf(event)))
    }
    if (!isCatchUp && parts.length > 0 && end + parts.length * BATCH_HEAD_BYTES > PARTS_BYTES_MAX) break
    to = next
    if (added === 0) continue
    parts.push({ revision: current, count: added, end })
    count += added
    lastRevision = current
    size = end
  }
  if (size > MESSAGE_BYTES_MAX) return undefined
  const bytes = Buffer.allocUnsafe(size)
  let at = BATCH_HEAD_BYTES
  for (let i = from; i < to; i++) {
    const event = events[i]!
    if ((i - from + 1) % EVENTS_PER_STEP === 0) yield
    if (isWanted(event)) at = writeEvent(bytes, at, event, prevKvOf(event))
  }
  return {
    isCatchUp,
    revision: revision ?? lastRevision,
    lastRevision,
    count,
    bytes,
    parts: parts.length > 1 ? parts : undefined,
    to,
  }
}

function eventSize({ deleted, kv }: WatchEvent, prevKv: Uint8Array | undefined): number {
  const prevKvSize = prevKv === undefined ? 0 : 1 + sizeOfPayload(prevKv.length)
  return (deleted ? 2 : 0) + 1 + sizeOfPayload(kv.length) + prevKvSize
}

function writeEvent(out: Uint8Array, at: number, event: WatchEvent, prevKv: Uint8Array | undefined): number {
  out[at++] = EVENTS_TAG
  at = writeVarint(out, at, eventSize(event, prevKv))
  if (event.deleted) {
    out[at++] = TYPE_TAG
    out[at++] = DELETE
  }
  at = writePair(out, at, KV_TAG, event.kv)
  return prevKv === undefined ? at : writePair(out, at, PREV_KV_TAG, prevKv)
}

function writePair(out: Uint8Array, at: number, tag: number, kv: Uint8Array): number {
  out[at++] = tag
  at = writeVarint(out, at, kv.length)
  out.set(kv, at)
  return at + kv.length
}

/** Events that are delivered to a group's watchers together, with their encoded batches by `Watcher.batchKind`. */
export interface Round {
  readonly events: WatchEvent[]
  readonly batches: ((WatchBatch | undefined)[] | undefined)[]
  late?: LateBatches | undefined
}

/** The batches of the latest watcher that needed only the end of a round. Its neighbours often fell behind with it. */
export interface LateBatches {
  readonly next: number
  readonly batchKind: number
  readonly batches: (WatchBatch | undefined)[]
}
