import { decodeProposal } from '@etcd-ts/api'
import { EntryType } from '@etcd-ts/raft'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { ProposalField } from '../raft/entry-codec.ts'

/** The first byte of most entries. They are about keys, and need not be decoded. */
const TAGS_OF_KEYS: readonly (number | undefined)[] = [
  ProposalField.put,
  ProposalField.deleteRange,
  ProposalField.txn,
].map((field) => (field << 3) | 2)

/** Knows which leases are ended or checkpointed by entries of the leader's log that are not applied yet. */
export class LeaseEntriesAhead {
  readonly #loop: Pick<RaftLoop, 'appliedIndex' | 'logEntries'>
  readonly #leases = new Set<bigint>()
  /** What `#leases` covers: the entries behind `#from` up to `#to`. */
  #from = 0
  #to = 0

  constructor(loop: Pick<RaftLoop, 'appliedIndex' | 'logEntries'>) {
    this.#loop = loop
  }

  /**
   * Whether an entry up to `index` changes the lease.
   *
   * @param index within the log of this member, which leads. A read index of another leader may lie beyond it.
   */
  change(leaseId: bigint, index: number): boolean {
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
