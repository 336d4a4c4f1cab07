/** The peer endpoint through which members coordinate the disarming of NOSPACE, defragmentations, full disks and stalls. */
import { JsonNumber, hexId, parseJson } from '@etcd-ts/api'
import { type Member, jsonFields } from '@etcd-ts/data-dir'
import type { Cluster } from '../consensus/membership/cluster.ts'
import type { PeerHttp } from '../consensus/membership/peer-http.ts'
import { type KnownOrigins, originsFromJson, originsToJson } from '../state-machine/quota/alarm-origins.ts'
import { askPeer } from '../consensus/membership/ask-peer.ts'

export const SPACE_PATH = '/members/space'

/** The interval of the checks on space, and the unit of their other durations. */
export const SPACE_CHECK_MS = 1000

const TIMEOUT_MS = 2000

/** What a member says about itself. */
export interface MemberSpace {
  /** Its `--auto-disarm-nospace`. */
  readonly allowsDisarm: boolean
  readonly hasRoom: boolean
  readonly origins: KnownOrigins
  /** Whether it is defragmenting, is about to, or has just finished. */
  readonly isDefragmenting: boolean
  /** Whether it rejects writes for lack of disk space. */
  readonly isDiskFull: boolean
  /** Undefined for an earlier build. */
  readonly progress?: PeerProgress | undefined
}

export interface PeerProgress {
  /** Whether it is ready, has a leader, and none of its work is overdue. */
  readonly isServing: boolean
  /** @see Waits.slowestWorkMs */
  readonly slowestWorkMs: number
  /** The number of other voters to which it is connected. */
  readonly connected: number
  /** Undefined for an earlier build. */
  readonly electionTimeoutMs?: number | undefined
}

export interface PeerSpace {
  readonly id: bigint
  /** `unsupported`: it runs etcd, or an earlier release of etcd-ts. */
  readonly space: MemberSpace | 'unsupported' | 'unreachable'
}

export interface PeerSpaceParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'id' | 'othersThan'>
  readonly peerHttp: PeerHttp
}

export function spaceJson(memberId: bigint, space: MemberSpace): string {
  return JSON.stringify({ ...space, member: hexId(memberId), origins: originsToJson(space.origins) })
}

/** Asks members concurrently: by default all others, including learners. */
export function peersSpace(
  parts: PeerSpaceParts,
  peers = parts.cluster.othersThan(parts.memberId),
  timeoutMs = TIMEOUT_MS,
): Promise<PeerSpace[]> {
  return Promise.all(
    peers.map(async (peer) => ({ id: peer.id, space: await spaceOf(peer, parts, timeoutMs) })),
  )
}

function spaceOf(
  peer: Member,
  { cluster, peerHttp }: PeerSpaceParts,
  timeoutMs: number,
): Promise<PeerSpace['space']> {
  // The caller logs what it does without this peer, and the transport logs why a peer is unreachable.
  return askPeer<PeerSpace['space']>(peerHttp, peer, {
    path: SPACE_PATH,
    clusterId: cluster.id,
    timeoutMs,
    read({ status, body }) {
      if (status === 404) return 'unsupported'
      const fields = jsonFields(parseJson(body.toString('utf8')))
      if (status !== 200 || fields['member'] !== hexId(peer.id)) throw new Error('not a report of this peer')
      return {
        allowsDisarm: fields['allowsDisarm'] === true,
        hasRoom: fields['hasRoom'] === true,
        origins: originsFromJson(fields['origins']),
        isDefragmenting: fields['isDefragmenting'] !== false,
        isDiskFull: fields['isDiskFull'] === true,
        progress: progressOf(fields['progress']),
      }
    },
  }).catch(() => 'unreachable')
}

function progressOf(json: Parameters<typeof jsonFields>[0] | undefined): PeerProgress | undefined {
  if (json === undefined) return undefined
  const { isServing, slowestWorkMs, connected, electionTimeoutMs } = jsonFields(json)
  if (!(slowestWorkMs instanceof JsonNumber && connected instanceof JsonNumber)) return undefined
  return {
    isServing: isServing === true,
    slowestWorkMs: Number(slowestWorkMs.text),
    connected: Number(connected.text),
    electionTimeoutMs: electionTimeoutMs instanceof JsonNumber ? Number(electionTimeoutMs.text) : undefined,
  }
}
