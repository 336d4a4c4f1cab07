/** Decides whether other members can serve the clients of a stalled one. If they cannot, stepping aside would only add errors. */
import type { PeerSpace } from '../quota/peer-space.ts'
import type { Stage, Stall } from './waits.ts'

/** A peer whose own work is less than this many times faster has the same problem, such as a slow disk or heavy load. */
const FASTER = 4
/** etcd does not say whether it is to blame for a stalled commit, so its leader waits this many stall timeouts. */
const UNEXPLAINED_TIMEOUTS = 5

export interface Situation {
  readonly stall: Stall
  readonly stallMs: number
  /** Whether heartbeats pass: from the leader, or on the leader from a quorum. */
  readonly hasHeartbeats: boolean
  /** @see Waits.slowestCommitMs */
  readonly slowestCommitMs: number
  readonly quorum: number
  readonly otherVoters: number
  /** The responses of those that are connected. */
  readonly peers: readonly PeerSpace[]
}

export function isDisk(stage: Stage): boolean {
  return stage === 'wal' || stage === 'database'
}

/** @returns the voters that can take over, or none if the member should stay. Only a leader may ask about `commit`. */
export function substitutesIn(situation: Situation): PeerSpace[] {
  const { stall, peers, quorum, otherVoters } = situation
  const able = peers.filter((peer) => isAble(peer, situation))
  if (isDisk(stall.stage)) return able
  if (stall.stage === 'commit') return able.length >= quorum ? able : []
  // If several followers wait for the leader, the fault is more likely the leader's.
  const troubled = peers.filter((peer) => peer.space !== 'unreachable' && !able.includes(peer))
  return otherVoters - troubled.length >= quorum ? able : []
}

function isAble({ space }: PeerSpace, situation: Situation): boolean {
  const { stall, stallMs, hasHeartbeats, slowestCommitMs } = situation
  // A network that loses entries loses this request too.
  if (space === 'unreachable') return !isDisk(stall.stage) && hasHeartbeats
  const progress = space === 'unsupported' ? undefined : space.progress
  // Followers wait for a leader that cannot commit, through no fault of their own.
  if (progress !== undefined)
    return FASTER * progress.slowestWorkMs <= stall.ms && (progress.isServing || stall.stage === 'commit')
  if (stall.stage === 'commit') return stall.ms >= UNEXPLAINED_TIMEOUTS * stallMs
  return hasHeartbeats && stall.stage !== 'leader' && FASTER * slowestCommitMs <= stall.ms
}

/** Whether a member that has stepped aside must return, because all peers that respond say that they cannot serve either. */
export function isAmongTheLast(peers: readonly PeerSpace[]): boolean {
  const spaces = peers.map(({ space }) => space).filter((space) => space !== 'unreachable')
  return (
    spaces.length > 0 &&
    spaces.every((space) => space !== 'unsupported' && space.progress?.isServing === false)
  )
}
