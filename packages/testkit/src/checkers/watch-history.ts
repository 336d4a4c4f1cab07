import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { type ByteString, type KeyValue, inRange } from '../model/kv-types.ts'
import { fromBytes, toBytes } from '../model/kv-wire.ts'

/** The parameters of a watch create request. */
export interface WatchAsk {
  readonly key: ByteString
  readonly rangeEnd?: ByteString
  /** Default: 0, for future events only. */
  readonly startRevision?: number
  readonly prevKv?: boolean
  readonly noPut?: boolean
  readonly noDelete?: boolean
  readonly fragment?: boolean
  readonly progressNotify?: boolean
  /** Default: 0, which lets the server choose. */
  readonly watchId?: bigint
}

/** For a delete, `kv` has only the key and the revision. */
export interface WatchEvent {
  readonly kind: 'put' | 'delete'
  readonly kv: KeyValue
  readonly prevKv: KeyValue | undefined
}

/** A response of a watch stream. */
export interface WatchAnswer {
  readonly receivedMs: number
  /** The header's revision. */
  readonly revision: number
  readonly watchId: bigint
  readonly created: boolean
  readonly canceled: boolean
  readonly compactRevision: number
  readonly cancelReason: string
  readonly fragment: boolean
  readonly events: readonly WatchEvent[]
}

/** One watcher on one stream. */
export interface WatchLife {
  readonly ask: WatchAsk
  /** The responses for this watcher, in order, including those for all watchers of its stream. */
  readonly answers: readonly WatchAnswer[]
  /** When the client requested cancellation, if it did. */
  readonly cancelAskedMs: number | undefined
  /** Whether the stream and the watcher are still open and being read. */
  readonly isOpen: boolean
}

/** One logical watch. Whenever its stream broke, a new watcher resumed where the previous one had stopped. */
export interface WatchHistory {
  readonly name: string
  readonly lives: readonly WatchLife[]
}

/** Whether a response is a progress notification: all events up to its revision have been sent. */
export function isProgress({ created, canceled, events }: WatchAnswer): boolean {
  return !created && !canceled && events.length === 0
}

/** Whether an event matches a watcher. */
export function wants(
  ask: WatchAsk,
  { kind, kv }: { readonly kind: 'put' | 'delete'; readonly kv: { readonly key: ByteString } },
): boolean {
  const key = ask.key === '' ? '\0' : ask.key
  return inRange(kv.key, key, ask.rangeEnd) && !(kind === 'put' ? ask.noPut : ask.noDelete)
}

export function watchCreate(ask: WatchAsk): etcdserverpb.WatchRequestInit {
  const { key, rangeEnd, startRevision, noPut, noDelete, ...rest } = ask
  const { FilterType } = etcdserverpb
  const filters = [...(noPut ? [FilterType.NOPUT] : []), ...(noDelete ? [FilterType.NODELETE] : [])]
  const value = {
    ...rest,
    key: toBytes(key),
    rangeEnd: toBytes(rangeEnd ?? ''),
    startRevision: BigInt(startRevision ?? 0),
    filters,
  }
  return { requestUnion: { case: 'createRequest', value } }
}

export function watchCancel(watchId: bigint): etcdserverpb.WatchRequestInit {
  return { requestUnion: { case: 'cancelRequest', value: { watchId } } }
}

export const askForProgress: etcdserverpb.WatchRequestInit = {
  requestUnion: { case: 'progressRequest', value: {} },
}

export function watchAnswer(response: etcdserverpb.WatchResponse): WatchAnswer {
  const { header, events, ...rest } = response
  return {
    ...rest,
    receivedMs: performance.now(),
    revision: header?.revision ?? 0,
    events: events.map(watchEvent),
  }
}

function watchEvent({ type, kv, prevKv }: mvccpb.Event): WatchEvent {
  if (kv === undefined) throw new TypeError('an event without a pair')
  return {
    kind: type === mvccpb.EventType.DELETE ? 'delete' : 'put',
    kv: keyValue(kv),
    prevKv: prevKv === undefined ? undefined : keyValue(prevKv),
  }
}

function keyValue(kv: mvccpb.KeyValue): KeyValue {
  return { ...kv, key: fromBytes(kv.key), value: fromBytes(kv.value) }
}
