/**
 * Recognizes the log entries that hold v2 requests. There are two kinds:
 *
 * - Calls: the writes and quorum reads of v2 clients, and the SYNC that expires keys. etcd 3.6 and later panic when they
 *   apply one, and again at every start.
 * - Member attributes and the cluster version, in the form of etcd 3.5 and earlier. etcd 3.7 does not apply them.
 */
import { DecodeError, type Proposal, decodeProposal } from '@etcd-ts/api'
import { isV2Call } from '@etcd-ts/data-dir'
import { type Entry, EntryType } from '@etcd-ts/raft'

/** A v2 request starts with field 1 or 2. The v3 requests start with a later field, so they need no decoding. */
const FIRST_TAG_MAX = 0x12

/** The v2 request in an entry, of either kind. Undefined for any other entry, including a malformed one. */
export function v2ProposalIn({ type, data }: Entry): Extract<Proposal, { kind: 'v2' }> | undefined {
  if (data === undefined || (data[0] ?? Infinity) > FIRST_TAG_MAX || type !== EntryType.EntryNormal)
    return undefined
  try {
    const proposal = decodeProposal(data)
    return proposal.kind === 'v2' ? proposal : undefined
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

export function holdsV2Call(entry: Entry): boolean {
  return isV2Call(v2ProposalIn(entry))
}
