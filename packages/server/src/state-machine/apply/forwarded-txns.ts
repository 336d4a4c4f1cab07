import {
  DecodeError,
  appendToTxn,
  decodeOutline,
  decodeTxnEntry,
  encodeInSteps,
  etcdserverpb,
  isComplexTxn,
} from '@etcd-ts/api'
import type { MvccStore } from '@etcd-ts/mvcc'
import { type Barrier, type Clock, type Scheduler, type Task, runToCompletion } from '@etcd-ts/platform'
import type { Entry, Message } from '@etcd-ts/raft'
import { type Access, emptyRangesOf } from '../auth/access.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { PeerReleases } from '../../consensus/membership/peer-releases.ts'
import type { ProposalReviewer } from '../../consensus/raft/driven-parts.ts'
import { ProposalField, requesterOf } from '../../consensus/raft/entry-codec.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { guardRanges, readsAtRevision } from '../../common/compat/txn-revisions.ts'

export interface ForwardedTxnsParts {
  readonly cluster: Pick<Cluster, 'rules' | 'downgrade'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly access: Pick<Access, 'guardReads' | 'normalizeEmptyRanges'>
  readonly store: Pick<MvccStore, 'revision' | 'compactedRevision'>
  readonly loop: Pick<
    RaftLoop,
    'isLeader' | 'catchUp' | 'appliedIndex' | 'lastIndex' | 'logEntries' | 'deadlineMs'
  >
  readonly scheduler: Scheduler
  readonly clock: Clock
  readonly barrier: Barrier
}

/**
 * Reviews the txns that members of etcd forward to this leader.
 *
 * Below cluster version 3.7 the members can disagree on a txn that reads at a bad revision (see `compat/txn-revisions.ts`) or
 * without permission (see `Access.guardReads`). The leader is the last to see it before it enters the log, and rewrites
 * it so that all of them reject it. At any version, they can disagree on a user's empty range (see `Access.normalizeEmptyRanges`).
 */
export class ForwardedTxns implements ProposalReviewer {
  readonly #parts: ForwardedTxnsParts
  /** Reviews run one at a time, because a decoded txn can take fifty times its size. */
  #lastReview: Promise<void> = Promise.resolve()

  constructor(parts: ForwardedTxnsParts) {
    this.#parts = parts
  }

  intercept(message: Message, propose: (message: Message) => void): boolean {
    const { cluster, peerReleases, loop, scheduler, clock, barrier } = this.#parts
    // etcd-ts has rewritten its txns before proposing them.
    if (peerReleases.releaseOf(message.from)?.isEtcdTs === true) return false
    const guards = !cluster.rules.checksTopLevelRanges || cluster.downgrade.enabled
    if (!message.entries.some((entry) => this.#needsReview(entry, guards))) return false
    const deadlineMs = loop.deadlineMs()
    const review = async (): Promise<void> => {
      // Its client has timed out. This bounds the queue.
      if (clock.monotonicMs() > deadlineMs) return
      const normalized = await scheduler.run(this.#normalize(message), { priority: 'request', inline: true })
      propose(guards && loop.isLeader ? this.#guard(normalized) : normalized)
    }
    const drop = (error: unknown): void => {
      if (!(error instanceof DecodeError)) barrier.fail(error, () => {})
    }
    // The client may know a revision that this member has not applied yet, and during an election this member may still
    // become the leader. If the wait fails, the proposal is lost, as it could be in the network.
    loop.catchUp().then(
      () => (this.#lastReview = this.#lastReview.then(review).catch(drop)),
      () => {},
    )
    return true
  }

  #needsReview(entry: Entry, guards: boolean): boolean {
    const request = requestIn(entry, ProposalField.txn)
    if (request?.txn === undefined) return false
    const { txn, header } = request
    const requester = requesterOf(header)
    if (guards && (readsAtRevision(txn) || this.#parts.access.guardReads(requester, txn) !== txn)) return true
    // The outline of a complex txn lacks the nested ranges.
    return (
      requester !== undefined && (isComplexTxn(entry.data!) || runToCompletion(emptyRangesOf(txn)).length > 0)
    )
  }

  *#normalize(message: Message): Task<Message> {
    const entries = [...message.entries]
    for (const [i, entry] of entries.entries()) {
      const requester = requesterOf(requestIn(entry, ProposalField.txn)?.header)
      if (requester === undefined) continue
      const request = yield* decodeTxnEntry(entry.data!)
      if (yield* this.#parts.access.normalizeEmptyRanges(requester, request.txn!))
        entries[i] = { ...entry, data: yield* encodeInSteps(etcdserverpb.InternalRaftRequest, request) }
    }
    return { ...message, entries }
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
