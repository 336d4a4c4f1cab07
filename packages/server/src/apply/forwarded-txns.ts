import { DecodeError, appendToTxn, decodeOutline, type etcdserverpb } from '@etcd-ts/api'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Entry, Message } from '@etcd-ts/raft'
import type { Access } from '../auth/access.ts'
import type { Cluster } from '../membership/cluster.ts'
import type { PeerReleases } from '../membership/peer-releases.ts'
import type { ProposalReviewer } from '../raft/driven-parts.ts'
import { ProposalField, requesterOf } from '../raft/entry-codec.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { guardRanges, readsAtRevision } from '../compat/txn-revisions.ts'

export interface ForwardedTxnsParts {
  readonly cluster: Pick<Cluster, 'rules' | 'downgrade'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly access: Pick<Access, 'guardReads'>
  readonly store: Pick<MvccStore, 'revision' | 'compactedRevision'>
  readonly loop: Pick<RaftLoop, 'isLeader' | 'catchUp' | 'appliedIndex' | 'lastIndex' | 'logEntries'>
}

/**
 * Reviews the txns that members of etcd forward to this leader.
 *
 * Below cluster version 3.7 the members can disagree on a txn that reads at a bad revision (see `compat/txn-revisions.ts`) or
 * without permission (see `Access.guardReads`). The leader is the last to see it before it enters the log, and rewrites
 * it so that all of them reject it.
 */
export class ForwardedTxns implements ProposalReviewer {
  readonly #parts: ForwardedTxnsParts

  constructor(parts: ForwardedTxnsParts) {
    this.#parts = parts
  }

  intercept(message: Message, propose: (message: Message) => void): boolean {
    const { cluster, peerReleases, loop } = this.#parts
    // etcd-ts has rewritten its txns before proposing them.
    if (peerReleases.releaseOf(message.from)?.isEtcdTs === true) return false
    if (cluster.rules.checksTopLevelRanges && !cluster.downgrade.enabled) return false
    if (!message.entries.some(this.#needsReview)) return false
    // The client may know a revision that this member has not applied yet, and during an election this member may still
    // become the leader. If the wait fails, the proposal is lost, as it could be in the network.
    loop.catchUp().then(
      () => propose(loop.isLeader ? this.#guard(message) : message),
      () => {},
    )
    return true
  }

  readonly #needsReview = (entry: Entry): boolean => {
    const request = requestIn(entry, ProposalField.txn)
    if (request?.txn === undefined) return false
    const { txn, header } = request
    return readsAtRevision(txn) || this.#parts.access.guardReads(requesterOf(header), txn) !== txn
  }

  #guard(message: Message): Message {
    const lowest = this.#compactedRevision()
    const highest = this.#parts.store.revision
    const entries = message.entries.map((entry) => {
      const request = requestIn(entry, ProposalField.txn)
      if (request?.txn === undefined) return entry
      const guarded = this.#parts.access.guardReads(requesterOf(request.header), request.txn)
      const txn = guardRanges(guarded, (revision) => revision >= lowest && revision <= highest) ?? guarded
      if (txn === request.txn) return entry
      // Both guards only append, so the nested txns need not be decoded.
      const data = appendToTxn(entry.data!, {
        compare: txn.compare.slice(request.txn.compare.length),
        success: txn.success.slice(request.txn.success.length),
        failure: txn.failure.slice(request.txn.failure.length),
      })
      return { ...entry, data }
    })
    return { ...message, entries }
  }

  /** The compacted revision once the whole log has been applied, assuming that its compactions succeed. */
  #compactedRevision(): number {
    const { store, loop } = this.#parts
    let revision = store.compactedRevision
    for (const entry of loop.logEntries(loop.appliedIndex + 1, loop.lastIndex)) {
      const compaction = requestIn(entry, ProposalField.compaction)?.compaction
      if (compaction !== undefined) revision = Math.max(revision, Number(compaction.revision))
    }
    return revision
  }
}

/** Decodes an entry's outline only if it begins with `field`. Every release writes the request before the header. */
function requestIn({ data }: Entry, field: number): etcdserverpb.InternalRaftRequest | undefined {
  if (data?.[0] !== ((field << 3) | 2)) return undefined
  try {
    const proposal = decodeOutline(data)
    return proposal.kind === 'v3' ? proposal.request : undefined
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}
