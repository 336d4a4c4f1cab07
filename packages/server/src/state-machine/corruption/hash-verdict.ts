/** What the hashes of one revision say about the members that computed them. */
import { HashGroups } from '@etcd-ts/data-dir'
import type { HashKvResult } from '@etcd-ts/mvcc'
import type { PeerHash, PeerHashResponse } from './peer-hashes.ts'

export interface Observations {
  readonly memberId: bigint
  readonly own: HashKvResult
  /** The peers' hashes at the revision of `own`. */
  readonly responses: readonly PeerHashResponse[]
  /** This member's hash after a read barrier that followed the responses. No correct peer was ahead of it. */
  readonly settled?: HashKvResult & { readonly currentRevision: number }
}

/** How a peer's state contradicts this member's. */
export type Conflict = 'revisionAhead' | 'compactionAhead' | 'hash'

export interface Dissent extends PeerHashResponse {
  readonly result: PeerHash
  readonly conflict: Conflict
}

export interface Verdict {
  readonly dissents: readonly Dissent[]
  /** The responses without a hash of the same revisions as this member's. */
  readonly incomparable: readonly PeerHashResponse[]
  /** Whether this member has computed two different hashes of the same revisions. */
  readonly isUnstable: boolean
  /** The members that must be taken for corrupt. It is empty only if nothing conflicts. */
  readonly suspects: readonly bigint[]
}

export function judgeHashes(observations: Observations): Verdict {
  const { memberId, own, responses, settled } = observations
  const dissents = responses.flatMap(({ result, ...peer }) => {
    if (typeof result === 'string') return []
    const conflict = conflictOf(result, observations)
    return conflict === undefined ? [] : { ...peer, result, conflict }
  })
  const isUnstable = settled?.revision === own.revision && contradicts(settled, own)
  // Dissenters that agree with each other and are a majority outvote this member.
  const camps = new HashGroups<string>()
  for (const { member, result, conflict } of dissents)
    camps.add(`${conflict} ${result.compactRevision} ${result.hash}`, member.id)
  const majority = camps.majorityOf(responses.length + 1)
  const outvoted = [...camps].flatMap(([, ids]) => (ids === majority ? [] : ids))
  return {
    dissents,
    incomparable: responses.filter(
      ({ result }) => typeof result === 'string' || result.compactRevision !== own.compactRevision,
    ),
    isUnstable,
    suspects: isUnstable || majority !== undefined ? [memberId, ...outvoted] : outvoted,
  }
}

function conflictOf(peer: PeerHash, { own, settled }: Observations): Conflict | undefined {
  if (peer.currentRevision > (settled?.currentRevision ?? Infinity)) return 'revisionAhead'
  if (peer.compactRevision > (settled?.compactRevision ?? Infinity)) return 'compactionAhead'
  return contradicts(peer, own) ? 'hash' : undefined
}

/** A hash covers the revisions since the last compaction, so two may differ if their compactions do. */
function contradicts(other: PeerHash | HashKvResult, own: HashKvResult): boolean {
  return other.compactRevision === own.compactRevision && other.hash !== own.hash
}
