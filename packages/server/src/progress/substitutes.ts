/** Decides whether other members can serve the clients of a stalled one. If they cannot, stepping aside would only add errors. */
import type { PeerProgress, PeerSpace } from '../quota/peer-space.ts'
import type { Stage, Stall } from './waits.ts'

/** A peer whose own work is less than this many times faster has the same problem, such as a slow disk or heavy load. */
const FASTER = 4
/** etcd does not say whether it is to blame for a stalled commit, so its leader waits this many stall timeouts. */
const UNEXPLAINED_TIMEOUTS = 5

export interface Situation {
  readonly stall: Stall
  readonly stallMs: number
  readonly isLeader: boolean
  /** Whether heartbeats pass: from the leader, or on the leader from a quorum. */
  readonly hasHeartbeats: boolean
  /** @see Waits.slowestWorkMs */
  readonly slowestWorkMs: number
  /** @see Waits.slowestCommitMs */
  readonly slowestCommitMs: number
  readonly quorum: number
  readonly otherVoters: number
  /** The responses of those that are connected. */
  readonly peers: readonly PeerSpace[]
}

export function isDisk(stage: Stage): boolean {
  return stage === 'wal' || stage === 'database' || stage === 'replacement' || stage === 'audit'
}

/** @returns the voters that can take over, or none if the member should stay. */
export function substitutesIn(situation: Situation): PeerSpace[] {
  const { stall, peers, quorum, otherVoters } = situation
  // To an overloaded member, the network and all peers look slow.
  if (!isDisk(stall.stage) && FASTER * situation.slowestWorkMs > stall.ms) return []
  const able = peers.filter((peer) => isAble(peer, situation))
  const suffice = isDisk(stall.stage) ? able.length > 0 : able.length >= quorum
  if (situation.isLeader) return suffice ? able : betterConnected(situation)
  if (isDisk(stall.stage)) return able
  if (stall.stage === 'commit') return []
  // If several followers wait for the leader, the fault is more likely the leader's.
  const troubled = peers.filter((peer) => peer.space !== 'unreachable' && !able.includes(peer))
  return otherVoters - troubled.length >= quorum ? able : []
}

/** The voters that could form a quorum with members that the stalled leader does not reach. */
function betterConnected({ stall, peers, quorum }: Situation): PeerSpace[] {
  const fast = peers.filter((peer) => FASTER * (progressOf(peer)?.slowestWorkMs ?? Infinity) <= stall.ms)
  return fast.filter((peer) => fast.length + progressOf(peer)!.connected - peers.length >= quorum)
}

export function progressOf({ space }: PeerSpace): PeerProgress | undefined {
  return typeof space === 'string' ? undefined : space.progress
}

function isAble(peer: PeerSpace, situation: Situation): boolean {
  const { stall, stallMs, hasHeartbeats, slowestCommitMs } = situation
  // A network that loses entries loses this request too.
  if (peer.space === 'unreachable') return !isDisk(stall.stage) && hasHeartbeats
  const progress = progressOf(peer)
  // Followers wait for a leader that cannot commit, through no fault of their own.
  if (progress !== undefined)
    return FASTER * progress.slowestWorkMs <= stall.ms && (progress.isServing || stall.stage === 'commit')
  if (stall.stage === 'commit') return stall.ms >= UNEXPLAINED_TIMEOUTS * stallMs
  return hasHeartbeats && stall.stage !== 'leader' && FASTER * slowestCommitMs <= stall.ms
}

/** Whether a member that has stepped aside must return, because all peers that respond say that they cannot serve either. */
export function isAmongTheLast(peers: readonly PeerSpace[]): boolean {
  const responding = peers.filter(({ space }) => space !== 'unreachable')
  return responding.length > 0 && responding.every((peer) => progressOf(peer)?.isServing === false)
}
