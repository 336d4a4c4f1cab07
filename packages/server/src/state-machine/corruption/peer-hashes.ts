import { JsonNumber, type JsonValue, hexId, parseJson } from '@etcd-ts/api'
import { type Member, jsonFields } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { PeerHttp, PeerResponse } from '../../consensus/membership/peer-http.ts'
import { askPeer } from '../../consensus/membership/ask-peer.ts'

export const HASH_KV_PATH = '/members/hashkv'
/** Like `HASH_KV_PATH`, but returns only the stored hash of a compaction: 204 without one, 409 if the compaction failed. */
export const COMPACTION_HASH_PATH = '/members/compaction-hash'
/** In a response without a hash: the peer's compact revision. */
export const COMPACTED_HEADER = 'x-etcd-ts-compacted'

export interface PeerHash {
  /** The peer's current revision, which may be later than the one hashed. */
  readonly currentRevision: number
  readonly hash: number
  readonly compactRevision: number
}

/** Why a peer returned no hash. */
export type NoHash = 'futureRevision' | 'compacted' | 'clusterIdMismatch' | 'noResponse'

export interface PeerHashResponse {
  readonly member: Member
  /** The last peer URL that was tried. */
  readonly endpoint: string
  readonly result: PeerHash | NoHash
}

export interface PeerHashesParts {
  readonly memberId: bigint
  readonly clusterId: bigint
  readonly peerHttp: PeerHttp
  readonly logger: Logger
  readonly requestTimeoutMs: number
}

/** Requests the hash at `revision` from all `members` concurrently. Each member's peer URLs are tried in order. */
export function peerHashes(
  members: readonly Member[],
  revision: number,
  parts: PeerHashesParts,
): Promise<PeerHashResponse[]> {
  return Promise.all(members.map((member) => requestHash(member, revision, parts)))
}

/**
 * Requests the hash that the compaction at `revision` has stored.
 *
 * @param request `fallsBack`: whether to ask for any hash at that revision if the peer runs etcd
 * @param hasCompacted whether this member has compacted up to a revision, once it has caught up
 */
export async function peerCompactionHash(
  member: Member,
  { revision, fallsBack }: { readonly revision: number; readonly fallsBack: boolean },
  hasCompacted: (revision: number) => Promise<boolean>,
  parts: PeerHashesParts,
): Promise<{ readonly member: Member; readonly result: PeerHash | NoHash | 'notCompacted' }> {
  const response = await askPeer(parts.peerHttp, member, {
    ...hashRequest(COMPACTION_HASH_PATH, revision, parts),
    read(response) {
      if (![200, 204, 404, 409].includes(response.status)) throw new NoHashError(response)
      return response
    },
  }).catch(() => undefined) // the caller reports the peers that it could not compare
  if (response?.status === 200) return { member, result: readHash(response) }
  // It also fails on a peer that was restored with --mark-compacted, whose compact revision is in no entry.
  const isAhead =
    response?.status === 204 && !(await hasCompacted(Number(response.headers[COMPACTED_HEADER] ?? -1)))
  if (response?.status === 409 || isAhead) return { member, result: 'notCompacted' }
  if (response?.status === 404 && fallsBack) return requestHash(member, revision, parts)
  return { member, result: 'noResponse' }
}

function hashRequest(path: string, revision: number, { clusterId, requestTimeoutMs }: PeerHashesParts) {
  return {
    path,
    clusterId,
    headers: { 'content-type': 'application/json' },
    body: Buffer.from(revision === 0 ? '{}' : `{"revision":${revision}}`),
    timeoutMs: requestTimeoutMs,
  }
}

function requestHash(member: Member, revision: number, parts: PeerHashesParts): Promise<PeerHashResponse> {
  let failure: PeerHashResponse = { member, endpoint: '', result: 'noResponse' }
  return askPeer(parts.peerHttp, member, {
    ...hashRequest(HASH_KV_PATH, revision, parts),
    read(response, endpoint) {
      if (response.status !== 200) throw new NoHashError(response)
      return { member, endpoint, result: readHash(response) }
    },
    onFailure(error, endpoint) {
      failure = { member, endpoint, result: error instanceof NoHashError ? error.reason : 'noResponse' }
      parts.logger.warn('failed hash kv request', {
        'local-member-id': hexId(parts.memberId),
        'requested-revision': revision,
        'remote-peer-endpoint': endpoint,
        error: messageOf(error),
      })
    },
  }).catch(() => failure)
}

class NoHashError extends Error {
  readonly reason: NoHash

  constructor(response: PeerResponse) {
    super(response.body.toString('utf8').trim())
    this.reason = reasonOf(response)
  }
}

function reasonOf({ status, body }: PeerResponse): NoHash {
  const text = body.toString('utf8')
  if (status === 400 && text.includes('mvcc: required revision has been compacted')) return 'compacted'
  if (status === 400 && text.includes('mvcc: required revision is a future revision')) return 'futureRevision'
  if (status === 412 && text.includes('cluster ID mismatch')) return 'clusterIdMismatch'
  return 'noResponse'
}

/** Parses a response, in which zero values are omitted. @throws Error if it is malformed */
function readHash({ body }: PeerResponse): PeerHash {
  const value = parseJson(body.toString('utf8'))
  const { header, hash, compact_revision: compactRevision } = jsonFields(value)
  return {
    currentRevision: numberOf(jsonFields(header)['revision']),
    hash: numberOf(hash),
    compactRevision: numberOf(compactRevision),
  }
}

function numberOf(value: JsonValue | undefined): number {
  if (value === undefined) return 0
  const number = value instanceof JsonNumber ? Number(value.text) : NaN
  if (!Number.isSafeInteger(number)) throw new Error('invalid hash response')
  return number
}
