import type { IncomingMessage, ServerResponse } from 'node:http'
import { ApiError, JsonNumber, hexId, parseHexId, parseJson } from '@etcd-ts/api'
import { isRecovered, jsonFields, membersJson, replacedIdsIn } from '@etcd-ts/data-dir'
import type { HashKvResult, MvccStore } from '@etcd-ts/mvcc'
import type { Barrier } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import {
  COMPACTED_HEADER,
  COMPACTION_HASH_PATH,
  HASH_KV_PATH,
} from '../../state-machine/corruption/peer-hashes.ts'
import { cancelOnHalfClose, sendOk, sendError, rejectsMethod, targetOf } from '../../api/http/responses.ts'
import { type VersionParts, handleVersion } from '../../api/http/version.ts'
import { readBody } from '../../api/http/whole-body.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { TO_HEADER } from '../../consensus/membership/peer-http.ts'
import { type Reconfiguration, internalText } from '../../consensus/membership/reconfiguration.ts'
import { type Wanted, digestOf } from '../../consensus/membership/wanted.ts'
import type { SnapshotKeeper } from '../../consensus/raft/driven-parts.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { PeerTransport } from '../../consensus/raft/transport.ts'
import { CALLER_GONE } from '../../api/rpc/respond.ts'
import { Slots } from '../../common/slots.ts'
import { headerOf } from './compatibility.ts'
import { type LeaseEndpointsParts, serveLease, isLeasePath } from './lease-endpoints.ts'
import type { SelfHealingState } from '../../api/self-healing-state.ts'

const INCONSISTENT = 'the data of this member may be inconsistent'

export interface PeerEndpointsParts extends LeaseEndpointsParts, VersionParts {
  readonly announcedVersion: string
  readonly cluster: Cluster
  /** @see tokenDigestOf */
  readonly tokenDigest?: string | undefined
  readonly store: Pick<MvccStore, 'revision' | 'hashKv' | 'compactedRevision' | 'compactionHashes'>
  readonly memberId: bigint
  readonly loop: Pick<RaftLoop, 'catchUp' | 'appliedIndex'>
  readonly snapshots: Pick<SnapshotKeeper, 'deliver'>
  readonly reconfiguration: Reconfiguration
  readonly transport: Pick<PeerTransport, 'activeSinceMs'>
  readonly selfHealing: Pick<SelfHealingState, 'condition' | 'repairState' | 'peerReport'>
  readonly wantedOf?: (nameDigest: string, id?: bigint) => Wanted | undefined
  /** Whether a CORRUPT alarm has named this member, and its data has not been verified since. */
  readonly isInDoubt: () => boolean
  readonly barrier: Barrier
  readonly logger: Logger
}

/** Responds with `SelfHealingState.peerReport`. */
export const SPACE_PATH = '/members/space'
/** Peer endpoint that requests a snapshot. The recipient's member id follows the prefix. */
export const STATE_PATH = '/members/state/'

/** In the response to `/members`: the ids of the peers to which this member has a connection. */
export const CONNECTED_HEADER = 'x-etcd-ts-connected'
/** In that response: `SelfHealingState.repairState`. */
export const REPAIR_HEADER = 'x-etcd-ts-repair'
/** In that response: its `tokenDigest`. */
export const TOKEN_HEADER = 'x-etcd-ts-token'
/** In that response: the revision of its store. */
export const REVISION_HEADER = 'x-etcd-ts-revision'
/** In that response: the ids of the clusters that its own has replaced. */
export const REPLACED_HEADER = 'x-etcd-ts-replaced'
/** In that response, if its cluster was recovered from the members of the last of those. */
export const RECOVERED_HEADER = 'x-etcd-ts-recovered'
/** In the request, the digest of a name and perhaps an id; in the response, the fields of their `Wanted`. */
export const WANTED_HEADER = 'x-etcd-ts-wanted'

/** Undefined for the default token, which tells no clusters apart. */
export function tokenDigestOf({ initialClusterToken: token }: ServerConfig): string | undefined {
  return token === 'etcd-cluster' ? undefined : digestOf(token)
}

const PROMOTE_PREFIX = '/members/promote/'
const BODY_BYTES_MAX = 64 * 1024
const UINT64_MAX = 2n ** 64n - 1n

/** Creates the handler for these endpoints. It returns false for any other path. */
export function peerEndpoints(
  parts: PeerEndpointsParts,
): (request: IncomingMessage, response: ServerResponse) => boolean {
  const { barrier, logger } = parts
  const hashes = new Slots(1, { waitingMax: 1024 })
  const run = (handling: Promise<void>, response: ServerResponse): boolean => {
    handling.catch((error: unknown) => {
      if (error instanceof ApiError)
        logger.warn('failed to handle a peer request', { error: internalText(error) })
      else barrier.report(error)
      response.destroy()
    })
    return true
  }
  return (request, response) => {
    const { pathname } = targetOf(request)
    if (!pathname.startsWith('/raft') && rejectsOtherMember(parts, request, response)) return true
    if (pathname === '/members') return serveMembers(parts, request, response)
    if (pathname === SPACE_PATH) return serveSpace(parts, request, response)
    if (pathname === HASH_KV_PATH) return run(serveHash(parts, hashes, request, response), response)
    if (pathname === COMPACTION_HASH_PATH) return run(serveCompactionHash(parts, request, response), response)
    if (pathname.startsWith(STATE_PATH)) {
      const id = pathname.slice(STATE_PATH.length)
      return run(serveStateRequest(parts, id, request, response), response)
    }
    if (isLeasePath(pathname))
      return (
        rejectsOtherCluster(parts, request, response) ||
        run(serveLease(parts, pathname, request, response), response)
      )
    if (pathname === '/downgrade/enabled') return run(serveDowngrade(parts, request, response), response)
    if (pathname.startsWith(PROMOTE_PREFIX)) {
      const id = pathname.slice(PROMOTE_PREFIX.length)
      return run(servePromotion(parts, id, request, response), response)
    }
    return handleVersion(parts, parts.announcedVersion, request, response)
  }
}

function setClusterId({ cluster }: PeerEndpointsParts, response: ServerResponse): void {
  response.setHeader('X-Etcd-Cluster-Id', hexId(cluster.id))
}

function serveMembers(parts: PeerEndpointsParts, request: IncomingMessage, response: ServerResponse): true {
  if (rejectsMethod(request, response, ['GET'])) return true
  setClusterId(parts, response)
  const members = parts.cluster.members()
  const connected = members.filter(({ id }) => parts.transport.activeSinceMs(id) !== undefined)
  const { repairState } = parts.selfHealing
  if (repairState !== undefined) response.setHeader(REPAIR_HEADER, repairState)
  if (connected.length > 0) response.setHeader(CONNECTED_HEADER, connected.map(({ id }) => hexId(id)).join())
  response.setHeader(REVISION_HEADER, parts.store.revision)
  const replacedIds = replacedIdsIn(parts.cluster.v2)
  if (replacedIds.length > 0) response.setHeader(REPLACED_HEADER, replacedIds.map(hexId).join())
  if (isRecovered(parts.cluster.v2)) response.setHeader(RECOVERED_HEADER, 'true')
  if (parts.tokenDigest !== undefined) response.setHeader(TOKEN_HEADER, parts.tokenDigest)
  const [, name, id = ''] = /^(\w+) ?(\w*)$/.exec(headerOf(request.headers, WANTED_HEADER)) ?? []
  const wanted = name === undefined ? undefined : parts.wantedOf?.(name, parseHexId(id))
  if (wanted !== undefined) response.setHeader(WANTED_HEADER, `${wanted.isWanted} ${wanted.index}`)
  sendOk(response, 'application/json', `${membersJson(members)}\n`)
  return true
}

function serveSpace(parts: PeerEndpointsParts, request: IncomingMessage, response: ServerResponse): true {
  if (rejectsMethod(request, response, ['GET']) || rejectsOtherCluster(parts, request, response)) return true
  sendOk(response, 'application/json', parts.selfHealing.peerReport())
  return true
}

async function serveDowngrade(
  parts: PeerEndpointsParts,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (rejectsMethod(request, response, ['GET'])) return
  setClusterId(parts, response)
  try {
    await parts.loop.catchUp()
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    sendError(response, 500, `failed linearized read: ${internalText(error)}`)
    return
  }
  sendOk(response, 'text/plain', String(parts.cluster.downgrade.enabled))
}

async function servePromotion(
  parts: PeerEndpointsParts,
  id: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (rejectsMethod(request, response, ['POST'])) return
  setClusterId(parts, response)
  if (!/^\d+$/.test(id) || BigInt(id) > UINT64_MAX) {
    sendError(response, 404, `member ${id} not found in cluster`)
    return
  }
  try {
    const members = await parts.reconfiguration.promote(BigInt(id))
    sendOk(response, 'application/json', `${membersJson(members)}\n`)
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    parts.logger.warn('failed to promote a member', {
      'member-id': hexId(BigInt(id)),
      error: internalText(error),
    })
    rejectPromotion(response, error)
  }
}

function rejectPromotion(response: ServerResponse, error: ApiError): void {
  const { reason } = error
  if (reason === 'memberNotFound') sendError(response, 404, internalText(error))
  else if (reason === 'memberNotLearner' || reason === 'learnerNotReady')
    sendError(response, 412, internalText(error))
  else {
    response.writeHead(500, { 'Content-Type': 'application/json' })
    response.end('{"message":"Internal Server Error"}')
  }
}

/** Reads a request for a hash. @returns undefined if it has responded with an error */
async function requestedRevision(
  parts: PeerEndpointsParts,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<bigint | undefined> {
  if (rejectsMethod(request, response, ['GET']) || rejectsOtherCluster(parts, request, response))
    return undefined
  const body = await readBody(request, BODY_BYTES_MAX).catch(() => undefined)
  // Data that a majority has contradicted must not count towards another majority.
  if (parts.selfHealing.condition.is === 'diverged') {
    sendError(response, 503, INCONSISTENT)
    return undefined
  }
  const revision = body && revisionOf(body.toString())
  if (revision === undefined)
    sendError(response, 400, body ? 'error unmarshalling request' : 'error reading body')
  return revision
}

async function serveCompactionHash(
  parts: PeerEndpointsParts,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { store, loop } = parts
  const revision = await requestedRevision(parts, request, response)
  if (revision === undefined) return
  // The caller has applied the compaction's entry, so after a read barrier this member has too.
  if (store.compactedRevision < revision) await loop.catchUp()
  const stored = store.compactionHashes().find((hash) => BigInt(hash.revision) === revision)
  if (stored !== undefined) sendOk(response, 'application/json', hashJson(store.revision, stored))
  else
    response
      .writeHead(store.compactedRevision < revision ? 409 : 204, {
        [COMPACTED_HEADER]: store.compactedRevision,
      })
      .end()
}

async function serveHash(
  parts: PeerEndpointsParts,
  hashes: Slots,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { store, logger } = parts
  const revision = await requestedRevision(parts, request, response)
  if (revision === undefined) return
  const gone = new AbortController()
  response.once('close', () => gone.abort(CALLER_GONE))
  cancelOnHalfClose(response)
  try {
    const result = await hashes.run(() => store.hashKv(revision), gone.signal)
    setClusterId(parts, response)
    sendOk(response, 'application/json', hashJson(store.revision, result))
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    const text = error.message.replace(/^etcdserver: /, '')
    logger.warn('failed to get hashKV', { 'requested-revision': String(revision), error: text })
    sendError(response, 400, text)
  }
}

/** Responds with 412 if the request names another cluster. @returns whether it did */
function rejectsOtherCluster(
  { cluster }: PeerEndpointsParts,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const clusterId = request.headers['x-etcd-cluster-id']
  if (typeof clusterId !== 'string' || clusterId === '' || clusterId === hexId(cluster.id)) return false
  sendError(response, 412, 'cluster ID mismatch')
  return true
}

/** Responds with an error if the request names another member. @returns whether it did */
function rejectsOtherMember(
  parts: PeerEndpointsParts,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const to = request.headers[TO_HEADER]
  if (to === undefined || to === hexId(parts.memberId)) return false
  if (!rejectsOtherCluster(parts, request, response)) sendError(response, 421, 'to field mismatch')
  return true
}

/**
 * Sends a snapshot to a member that suspects its own state. The snapshot goes to that member's registered peer URL,
 * never to the requester's address.
 */
async function serveStateRequest(
  parts: PeerEndpointsParts,
  id: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (rejectsMethod(request, response, ['POST']) || rejectsOtherCluster(parts, request, response)) return
  const { cluster, loop, memberId, snapshots } = parts
  const to = /^[0-9a-f]{1,16}$/.test(id) ? BigInt(`0x${id}`) : 0n
  if (to === memberId || cluster.member(to) === undefined) {
    sendError(response, 412, `${id} is not a peer of this member`)
    return
  }
  // Unless the recipient needs less, the snapshot must include every entry that it has applied.
  const indexMin = Number(targetOf(request).searchParams.get('index') ?? Infinity)
  // A repair compares no hashes first, and a second copy of wrong data could outvote the right one.
  if (parts.selfHealing.condition.is === 'diverged' || (indexMin !== Infinity && parts.isInDoubt())) {
    sendError(response, 503, INCONSISTENT)
    return
  }
  if (parts.selfHealing.repairState !== undefined) {
    sendError(response, 503, 'the database of this member is corrupt')
    return
  }
  if (!(loop.appliedIndex >= indexMin)) await loop.catchUp()
  if (await snapshots.deliver(to)) response.writeHead(204).end()
  else sendError(response, 503, 'failed to send the snapshot')
}

/** Formats the response like Go's JSON encoder, which omits zero values. */
function hashJson(currentRevision: number, { hash, compactRevision, revision }: HashKvResult): string {
  const parts = [`"header":{"revision":${currentRevision}}`]
  if (hash !== 0) parts.push(`"hash":${hash}`)
  if (compactRevision !== 0) parts.push(`"compact_revision":${compactRevision}`)
  if (revision !== 0) parts.push(`"hash_revision":${revision}`)
  return `{${parts.join(',')}}`
}

function revisionOf(body: string): bigint | undefined {
  try {
    const { revision } = jsonFields(parseJson(body))
    if (revision === undefined || revision === null) return 0n
    if (!(revision instanceof JsonNumber)) return undefined
    const number = BigInt(revision.text)
    return BigInt.asIntN(64, number) === number ? number : undefined
  } catch {
    return undefined // not JSON, or a number with a fraction
  }
}
