import {
  type Codec,
  compareBytes,
  etcdserverpb as pb,
  isOpenEnd,
  joinBytes,
  type mvccpb,
  v3electionpb,
  v3lockpb,
} from '@etcd-ts/api'
import { prefixEnd } from '@etcd-ts/client'
import type { Recursion } from '@etcd-ts/platform'

/** Transforms the requests and responses of one method as they pass through the proxy. */
export interface Rewriting {
  readonly request: (bytes: Uint8Array) => Uint8Array
  readonly response: (bytes: Uint8Array) => Uint8Array
  /** A txn can be complex, so it is changed in steps: before `request`, and after `response`. */
  readonly txn?: {
    readonly request: (txn: pb.TxnRequest) => Recursion
    readonly response?: (txn: pb.TxnResponse) => Recursion
  }
}

export const unchanged: Rewriting = { request: (bytes) => bytes, response: (bytes) => bytes }

const FIRST_KEY = new Uint8Array(1)

const { KVService, LeaseService, WatchService } = pb

/**
 * Confines clients to a namespace: adds `prefix` to every key in a request, and strips it from every key in a
 * response.
 *
 * @returns the rewritings by method path; the methods that are not listed are forwarded unchanged
 */
export function namespaced(prefix: Uint8Array): Map<string, Rewriting> {
  const isInside = (key: Uint8Array): boolean => compareBytes(key.subarray(0, prefix.length), prefix) === 0
  const add = (key: Uint8Array): Uint8Array => joinBytes([prefix, key])
  const strip = (key: Uint8Array): Uint8Array => (isInside(key) ? key.subarray(prefix.length) : key)
  const behind = prefixEnd(prefix)

  /** An empty key stays empty, so that the member still rejects the request. */
  const addToNamed = (key: Uint8Array): Uint8Array => (key.length === 0 ? key : add(key))
  const addToRange = (range: { key: Uint8Array; rangeEnd: Uint8Array }): void => {
    range.key = addToNamed(range.key)
    if (isOpenEnd(range.rangeEnd)) range.rangeEnd = behind
    else if (range.rangeEnd.length > 0) range.rangeEnd = add(range.rangeEnd)
  }
  const addToKey = (message: { key: Uint8Array }): void => {
    message.key = addToNamed(message.key)
  }
  const stripAll = (pairs: readonly (mvccpb.KeyValue | undefined)[]): void => {
    for (const pair of pairs) if (pair !== undefined) pair.key = strip(pair.key)
  }
  function* addToTxn(txn: pb.TxnRequest): Recursion {
    for (const compare of txn.compare) yield addToRange(compare)
    for (const { request } of txn.success.concat(txn.failure)) {
      if (request?.case === 'requestPut') yield addToKey(request.value)
      else if (request?.case === 'requestTxn') yield addToTxn(request.value)
      else if (request !== undefined) yield addToRange(request.value)
    }
  }
  function* stripFromTxn({ responses }: pb.TxnResponse): Recursion {
    for (const { response } of responses) {
      if (response?.case === 'responseRange') yield stripAll(response.value.kvs)
      else if (response?.case === 'responsePut') yield stripAll([response.value.prevKv])
      else if (response?.case === 'responseDeleteRange') yield stripAll(response.value.prevKvs)
      else if (response?.case === 'responseTxn') yield stripFromTxn(response.value)
    }
  }
  const addToLeader = ({ leader }: { leader: v3electionpb.LeaderKey | undefined }): void => {
    if (leader === undefined) return
    leader.name = add(leader.name)
    leader.key = add(leader.key)
  }
  const addToName = (message: { name: Uint8Array }): void => {
    message.name = add(message.name)
  }
  const { ElectionService } = v3electionpb
  const { LockService } = v3lockpb

  return new Map<string, Rewriting>([
    [
      KVService.Range.path,
      rewriting(pb.RangeRequest, addToRange, pb.RangeResponse, ({ kvs }) => stripAll(kvs)),
    ],
    [
      KVService.RangeStream.path,
      rewriting(pb.RangeRequest, addToRange, pb.RangeStreamResponse, ({ rangeResponse }) =>
        stripAll(rangeResponse?.kvs ?? []),
      ),
    ],
    [
      KVService.Put.path,
      rewriting(pb.PutRequest, addToKey, pb.PutResponse, ({ prevKv }) => stripAll([prevKv])),
    ],
    [
      KVService.DeleteRange.path,
      rewriting(pb.DeleteRangeRequest, addToRange, pb.DeleteRangeResponse, ({ prevKvs }) =>
        stripAll(prevKvs),
      ),
    ],
    [KVService.Txn.path, { ...unchanged, txn: { request: addToTxn, response: stripFromTxn } }],
    [
      WatchService.Watch.path,
      rewriting(
        pb.WatchRequest,
        ({ requestUnion }) => {
          if (requestUnion?.case !== 'createRequest') return
          // A member accepts an empty key in a watch and starts from the lowest key, which would escape the
          // namespace.
          if (requestUnion.value.key.length === 0) requestUnion.value.key = FIRST_KEY
          addToRange(requestUnion.value)
        },
        pb.WatchResponse,
        ({ events }) => stripAll(events.flatMap(({ kv, prevKv }) => [kv, prevKv])),
      ),
    ],
    [
      LeaseService.LeaseTimeToLive.path,
      rewriting(pb.LeaseTimeToLiveRequest, undefined, pb.LeaseTimeToLiveResponse, (response) => {
        response.keys = response.keys.filter(isInside).map(strip)
      }),
    ],
    [
      LockService.Lock.path,
      rewriting(v3lockpb.LockRequest, addToName, v3lockpb.LockResponse, (response) => {
        response.key = strip(response.key)
      }),
    ],
    [LockService.Unlock.path, rewriting(v3lockpb.UnlockRequest, addToKey)],
    [
      ElectionService.Campaign.path,
      rewriting(v3electionpb.CampaignRequest, addToName, v3electionpb.CampaignResponse, ({ leader }) => {
        if (leader === undefined) return
        leader.name = strip(leader.name)
        leader.key = strip(leader.key)
      }),
    ],
    [ElectionService.Proclaim.path, rewriting(v3electionpb.ProclaimRequest, addToLeader)],
    [ElectionService.Resign.path, rewriting(v3electionpb.ResignRequest, addToLeader)],
    ...[ElectionService.Leader, ElectionService.Observe].map(({ path }): [string, Rewriting] => [
      path,
      rewriting(v3electionpb.LeaderRequest, addToName, v3electionpb.LeaderResponse, ({ kv }) =>
        stripAll([kv]),
      ),
    ]),
  ])
}

function rewriting<Request, Response>(
  request: Codec<Request, never>,
  changeRequest: ((message: Request) => void) | undefined,
  response?: Codec<Response, never>,
  changeResponse?: (message: Response) => void,
): Rewriting {
  return { request: changing(request, changeRequest), response: changing(response, changeResponse) }
}

function changing<Message>(
  codec: Codec<Message, never> | undefined,
  change: ((message: Message) => void) | undefined,
): (bytes: Uint8Array) => Uint8Array {
  if (codec === undefined || change === undefined) return (bytes) => bytes
  return (bytes) => {
    const message = codec.decode(bytes)
    change(message)
    return codec.encode(message as never)
  }
}
