import { decodeProposal } from '@etcd-ts/api'
import { EntryType } from '@etcd-ts/raft'
import { ProposalField } from '../../consensus/raft/entry-codec.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'

/** First bytes of key-value entries. These are the vast majority, and need not be decoded. */
const TAGS_OF_KEYS: readonly (number | undefined)[] = [
  ProposalField.put,
  ProposalField.deleteRange,
  ProposalField.txn,
].map((field) => (field << 3) | 2)

/** Tracks which leases are revoked or checkpointed by entries in the leader's log that have not been applied yet. */
export class UnappliedLeaseChanges {
  readonly #loop: Pick<RaftLoop, 'appliedIndex' | 'logEntries'>
  readonly #leases = new Set<bigint>()
  /** `#leases` covers the entries in `(#from, #to]`. */
  #from = 0
  #to = 0

  constructor(loop: Pick<RaftLoop, 'appliedIndex' | 'logEntries'>) {
    this.#loop = loop
  }

  /**
   * Whether an unapplied entry at or below `index` revokes or checkpoints the lease.
   *
   * @param index must be within this member's log. A read index from another leader may not be.
   */
  affects(leaseId: bigint, index: number): boolean {
    const { appliedIndex } = this.#loop
    if (this.#from !== appliedIndex) {
      this.#leases.clear()
      this.#from = appliedIndex
      this.#to = appliedIndex
    }
    if (index > this.#to) {
      for (const { type, data } of this.#loop.logEntries(this.#to + 1, index))
        if (type === EntryType.EntryNormal && data !== undefined && data.length > 0) this.#note(data)
      this.#to = index
    }
    return this.#leases.has(leaseId)
  }

  #note(data: Uint8Array): void {
    if (TAGS_OF_KEYS.includes(data[0])) return
    const proposal = decodeProposal(data)
    if (proposal.kind === 'v2') return
    const { leaseRevoke, leaseCheckpoint } = proposal.request
    if (leaseRevoke !== undefined) this.#leases.add(leaseRevoke.ID)
    for (const { ID } of leaseCheckpoint?.checkpoints ?? []) this.#leases.add(ID)
  }
}
