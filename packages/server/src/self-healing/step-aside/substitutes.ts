/** Decides whether other members can serve the clients of a stalled one. If they cannot, stepping aside would only add errors. */
import type { PeerProgress, PeerReport } from '../peer-view.ts'
import { type Sample, type Stall, isDisk } from './waits.ts'

/** A peer whose own work is less than this many times faster has the same problem, such as a slow disk or heavy load. */
const FASTER = 4
/**
 * etcd does not report its syncs, and is silent during them. They are assumed to take up to this many stall timeouts, so that a
 * leader does not blame its own network for the slow disks of its followers.
 */
export const ETCD_SYNC = 5

export interface Peer extends PeerReport {
  /** On the leader, the highest index that the peer has acknowledged. */
  readonly match: number
  /** For how long it has been connected. */
  readonly connectedMs: number
  /** @see withRanks */
  readonly rank: number
}

/** What the other voters have said about themselves. */
export interface Survey {
  /** The stall at the time of the request. */
  readonly stall: Stall | undefined
  /** Whether heartbeats pass: from the leader, or on the leader from a quorum. */
  readonly hasHeartbeats: boolean
  readonly quorum: number
  readonly otherVoters: number
  /** Those that are connected. */
  readonly peers: readonly Peer[]
}

/** @returns the voters that can take over, or none if the member should stay. */
export function substitutesIn(stall: Stall, sample: Sample, survey: Survey, stallMs: number): Peer[] {
  const { peers, quorum, otherVoters } = survey
  // To an overloaded member, the network and all peers look slow. Stepping aside would only pass the load on to the next member.
  if (!isDisk(stall.stage) && FASTER * sample.slowestWorkMs > stall.ms) return []
  const able = peers.filter((peer) => isAble(peer, stall, sample, survey, stallMs))
  const suffice = isDisk(stall.stage) ? able.length > 0 : able.length >= quorum
  if (sample.isLeader) return suffice ? able : betterConnected(stall, survey)
  if (isDisk(stall.stage)) return able
  if (stall.stage === 'commit') return []
  // If several followers wait for the leader, the fault is more likely the leader's.
  const troubled = peers.filter((peer) => peer.space !== 'unreachable' && !able.includes(peer))
  return otherVoters - troubled.length >= quorum ? able : []
}

/** The voters that could form a quorum with members that the stalled leader does not reach. */
function betterConnected(stall: Stall, { peers, quorum }: Survey): Peer[] {
  const fast = peers.filter((peer) => FASTER * (progressOf(peer)?.slowestWorkMs ?? Infinity) <= stall.ms)
  return fast.filter((peer) => fast.length + progressOf(peer)!.connected - peers.length >= quorum)
}

export function progressOf({ space }: PeerReport): PeerProgress | undefined {
  return typeof space === 'string' ? undefined : space.progress
}

function isAble(
  peer: Peer,
  stall: Stall,
  { slowestCommitMs }: Sample,
  { hasHeartbeats }: Survey,
  stallMs: number,
): boolean {
  // A network that loses entries loses this request too. If silent peers never counted, a member behind it would keep its clients.
  if (peer.space === 'unreachable') return !isDisk(stall.stage) && hasHeartbeats
  const progress = progressOf(peer)
  // Followers wait for a leader that cannot commit, through no fault of their own.
  if (progress !== undefined)
    return FASTER * progress.slowestWorkMs <= stall.ms && (progress.isServing || stall.stage === 'commit')
  if (stall.stage === 'commit') return stall.ms >= ETCD_SYNC * stallMs
  return hasHeartbeats && stall.stage !== 'leader' && FASTER * slowestCommitMs <= stall.ms
}

/** Whether a member that has stepped aside must return, because all peers that respond say that they cannot serve either. */
export function isAmongTheLast(peers: readonly PeerReport[]): boolean {
  const responding = peers.filter(({ space }) => space !== 'unreachable')
  return responding.length > 0 && responding.every((peer) => progressOf(peer)?.isServing === false)
}
