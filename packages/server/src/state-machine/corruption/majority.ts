/**
 * Finds the voters that hold the majority's data. A member replaces its database on this verdict, so a peer that is merely
 * slower or faster must never count against it. Two read barriers exclude that:
 *
 * 1. This member hashes its store. Each peer then passes a barrier, and so has applied at least the same entries.
 * 2. The peers hash their stores. This member then passes a barrier, and so has applied at least the same entries as they had.
 */
import { HashGroups, type Member } from '@etcd-ts/data-dir'
import type { HashKvResult, MvccStore } from '@etcd-ts/mvcc'
import type { Clock } from '@etcd-ts/platform'
import { askPeer } from '../../consensus/membership/ask-peer.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type PeerHashResponse, type PeerHashesParts, peerHashes } from './peer-hashes.ts'

/** A peer may take this many times as long for its hash as this member, because it also computes those of other callers. */
const PEER_SLOWNESS_MAX = 10

export interface MajorityParts extends Omit<PeerHashesParts, 'clusterId'> {
  readonly cluster: Pick<Cluster, 'id' | 'voters'>
  readonly store: Pick<MvccStore, 'revision' | 'hashKv' | 'compactedRevision'>
  readonly loop: Pick<RaftLoop, 'catchUp'>
  readonly clock: Clock
}

/** Learners do not count: any number of them may have copied their data from one wrong member. */
export type Majority =
  | { readonly is: 'same' }
  | { readonly is: 'different'; readonly memberIds: readonly bigint[] }
  | { readonly is: 'missing' }

/**
 * Compares this member's data with that of a majority of the voters.
 *
 * @throws Error if too few members respond to decide, or a compaction intervenes
 */
export async function findMajority(parts: MajorityParts): Promise<Majority> {
  const { memberId, cluster, store, loop, clock } = parts
  await loop.catchUp()
  const voters = cluster.voters()
  const peers = voters.filter(({ id }) => id !== memberId)
  const isMajority = (count: number): boolean => count > voters.length / 2

  const startedMs = clock.monotonicMs()
  const own = await store.hashKv(0n)
  const requestTimeoutMs = parts.requestTimeoutMs + PEER_SLOWNESS_MAX * (clock.monotonicMs() - startedMs)
  const hashesOf = async (members: readonly Member[], revision: number): Promise<PeerHashResponse[]> => {
    const responses = await peerHashes(members, revision, {
      ...parts,
      clusterId: cluster.id,
      requestTimeoutMs,
    })
    await loop.catchUp()
    if (store.compactedRevision !== own.compactRevision)
      throw new Error('a compaction interrupted the comparison')
    return responses
  }

  const haveCaughtUp = await Promise.all(peers.map((peer) => catchUp(peer, parts)))
  // At its compact revision, a peer returns the hash that the compaction has stored, which never equals a fresh one.
  const revision = own.revision === own.compactRevision ? 0 : own.revision
  const responses = await hashesOf(peers, revision)
  const comparison = { own, revision, settledRevision: store.revision }
  const relations = responses.map(({ result }, at) => relationOf(result, haveCaughtUp[at]!, comparison))
  const sameCount = relations.filter((relation) => relation === 'same').length
  if (isMajority(sameCount + voters.length - peers.length)) return { is: 'same' }

  const dissents = responses.filter((_, at) => relations[at] === 'different')
  let isComplete = !relations.includes('unknown')
  if (isMajority(dissents.length)) {
    // Peers that lack this member's revision are compared with each other at one of their own.
    const dissenters = dissents.map(({ member }) => member)
    let memberIds = majorityAmong(dissents, voters.length)
    const latest = memberIds === undefined ? await hashesOf(dissenters, 0) : []
    memberIds ??= majorityAmong(latest, voters.length)
    for (const { result } of latest) {
      if (typeof result === 'string') isComplete = false
      else if (memberIds === undefined) {
        const again = await hashesOf(dissenters, result.currentRevision)
        isComplete &&= again.every((response) => response.result !== 'noResponse')
        memberIds = majorityAmong(again, voters.length)
      }
    }
    if (memberIds !== undefined) return { is: 'different', memberIds }
  }
  if (!isComplete) throw new Error('too few members responded with a comparable hash')
  return { is: 'missing' }
}

/** Makes a peer pass a read barrier, as this path does in etcd 3.5 and later. @returns whether it has */
function catchUp(peer: Member, { peerHttp, cluster, requestTimeoutMs }: MajorityParts): Promise<boolean> {
  return askPeer(peerHttp, peer, {
    path: '/downgrade/enabled',
    clusterId: cluster.id,
    timeoutMs: requestTimeoutMs,
    read: ({ status }) => status === 200,
  }).catch(() => false) // the request for its hash logs the failure
}

interface Comparison {
  readonly own: HashKvResult
  /** Of the requested hash; 0 is the peer's latest. */
  readonly revision: number
  /** This member's revision after the second barrier. */
  readonly settledRevision: number
}

function relationOf(
  peer: PeerHashResponse['result'],
  hasCaughtUp: boolean,
  { own, revision, settledRevision }: Comparison,
): 'same' | 'different' | 'unknown' {
  if (peer === 'noResponse' || peer === 'clusterIdMismatch') return 'unknown'
  const ifBehind = hasCaughtUp ? 'different' : 'unknown'
  if (peer === 'futureRevision') return ifBehind
  if (peer === 'compacted') return 'different'
  if (peer.currentRevision > settledRevision || peer.compactRevision > own.compactRevision) return 'different'
  if (peer.currentRevision < own.revision || peer.compactRevision < own.compactRevision) return ifBehind
  if (revision === 0 && peer.currentRevision > own.revision) return 'unknown'
  return peer.hash === own.hash ? 'same' : 'different'
}

function majorityAmong(
  responses: readonly PeerHashResponse[],
  voterCount: number,
): readonly bigint[] | undefined {
  const groups = new HashGroups<string>()
  for (const { member, result } of responses)
    if (typeof result !== 'string') groups.add(`${result.compactRevision} ${result.hash}`, member.id)
  return groups.majorityOf(voterCount)
}
