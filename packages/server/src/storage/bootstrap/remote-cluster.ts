import { JsonNumber, type JsonValue, hexId, parseHexId, parseJson } from '@etcd-ts/api'
import { type Member } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { PeerHttp, PeerResponse } from '../../consensus/membership/peer-http.ts'

export interface RemoteCluster {
  readonly clusterId: bigint
  /** Sorted by ID. */
  readonly members: readonly Member[]
}

const ID_MAX = (1n << 64n) - 1n

/** By what is missing or invalid. */
const warnings = {
  response: 'failed to get cluster response',
  members: 'failed to unmarshal cluster response',
  clusterId: 'failed to parse cluster ID',
}

/**
 * Requests the member list from each URL in turn and returns the first valid response.
 *
 * @param timeoutMs timeout for each URL
 * @param logger receives a warning for each URL that fails
 * @throws Error, with etcd's message, if no URL returns a valid list; a `PeerUnavailable` if one has responded with 503
 */
export async function fetchMembers(
  peerHttp: PeerHttp,
  urls: readonly string[],
  timeoutMs: number,
  logger?: Logger,
): Promise<RemoteCluster> {
  let hasJoining = false
  let hasUnavailable = false
  for (const address of urls.map((url) => `${url}/members`)) {
    try {
      const response = await peerHttp.request({ url: address, timeoutMs })
      hasUnavailable ||= response.status === 503
      const cluster = clusterIn(response)
      if (cluster.members.length > 0) return cluster
      // A member that is still joining returns an empty list, so keep trying the others.
      hasJoining = true
    } catch (error) {
      logger?.warn(warnings[error instanceof InvalidResponse ? error.part : 'response'], {
        address,
        error: messageOf(error),
      })
    }
  }
  const message = hasJoining
    ? 'failed to get raft cluster member(s) from the given URLs'
    : 'could not retrieve cluster information from the given URLs'
  throw hasUnavailable ? new PeerUnavailable(message) : new Error(message)
}

/** A peer has responded with 503, as one does that has no identity yet. It may have a member list soon. */
export class PeerUnavailable extends Error {}

class InvalidResponse extends Error {
  readonly part: keyof typeof warnings

  constructor(part: keyof typeof warnings, cause: unknown) {
    super(messageOf(cause), { cause })
    this.part = part
  }
}

/** Parses the response to `GET /members`. @throws Error if it lacks a valid member list or cluster ID */
export function clusterIn(response: PeerResponse): RemoteCluster {
  let members: readonly Member[]
  try {
    members = membersIn(response)
  } catch (error) {
    throw new InvalidResponse('members', error)
  }
  const clusterId = parseHexId(response.headers['x-etcd-cluster-id'] ?? '')
  if (clusterId !== undefined) return { clusterId, members }
  throw new InvalidResponse('clusterId', 'the response has no cluster ID')
}

function membersIn({ status, body }: PeerResponse): readonly Member[] {
  if (status !== 200) throw new Error(`unexpected status ${status}`)
  const value = parseJson(body.toString('utf8'))
  if (value === null) return []
  if (!Array.isArray(value)) throw new Error('the response is not a list of members')
  const members = value.map(memberOf).sort((a, b) => (a.id < b.id ? -1 : 1))
  const twice = members.find((member, index) => member.id === members[index + 1]?.id)
  if (twice !== undefined) throw new Error(`member ${hexId(twice.id)} is listed twice`)
  return members
}

/** Validates more strictly than for local data, because the URL may belong to any server. */
function memberOf(value: JsonValue): Member {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || value instanceof JsonNumber) {
    throw new Error('an entry is not a member')
  }
  const fields = value as Readonly<Record<string, JsonValue | undefined>>
  const { name = '', isLearner = false } = fields
  if (typeof name !== 'string' || typeof isLearner !== 'boolean') {
    throw new Error('a member has a field of the wrong type')
  }
  return {
    id: idOf(fields['id']),
    peerUrls: textsOf(fields['peerURLs']).sort(),
    isLearner,
    name,
    clientUrls: textsOf(fields['clientURLs']),
  }
}

function idOf(value: JsonValue | undefined): bigint {
  if (!(value instanceof JsonNumber) || !/^[1-9]\d{0,19}$/.test(value.text)) {
    throw new Error('a member has no id')
  }
  const id = BigInt(value.text)
  if (id > ID_MAX) throw new Error(`a member has an id of more than 64 bits: ${value.text}`)
  return id
}

function textsOf(value: JsonValue | undefined): string[] {
  if (value === undefined || value === null) return []
  if (Array.isArray(value) && value.every((entry) => typeof entry === 'string')) return [...value]
  throw new Error('a member has URLs that are not strings')
}
