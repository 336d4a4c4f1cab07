/**
 * Revokes leases without deleting a key. The entries are ordinary revocations, which members of etcd apply too, so the leader checks the
 * condition as it appends them: an earlier put has either been applied or is in its log, and a later one finds no lease.
 */
import { ApiError, decodeProposal, type etcdserverpb, type etcdts } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { Lessor } from '@etcd-ts/lease'
import { EntryType } from '@etcd-ts/raft'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'

const LEASES_MAX = 200

export interface RevokeEmptyParts {
  readonly lessor: Lessor
  readonly loop: Pick<RaftLoop, 'term' | 'isLeader' | 'appliedIndex' | 'lastIndex' | 'logEntries'>
  readonly proposer: Pick<Proposer, 'proposeAsLeader'>
}

/** @returns the IDs of the leases that it has revoked @throws ApiError `notLeader`, and the errors of a proposal */
export async function revokeEmpty(
  { lessor, loop, proposer }: RevokeEmptyParts,
  leases: readonly etcdts.IdleLease[],
  requester: Requester | undefined,
): Promise<bigint[]> {
  if (leases.length > LEASES_MAX) throw new ApiError('requestTooLarge')
  if (!loop.isLeader || !lessor.isPrimary) throw new ApiError('notLeader')
  // Invariant: nothing is awaited between these checks and the appends.
  const attached = unappliedAttachments(loop)
  const empty = leases.filter(({ ID, TTL }) => {
    const lease = lessor.find(ID)
    return lease?.keyCount === 0 && !attached.has(ID) && Math.floor(lessor.remainingMs(lease) / 1000) <= TTL
  })
  const revocations = empty.map(async ({ ID }) => {
    try {
      await proposer.proposeAsLeader(loop.term, { leaseRevoke: { ID } }, requester)
      return [ID]
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'leaseNotFound') return []
      throw error
    }
  })
  return (await Promise.all(revocations)).flat()
}

/** The leases to which an entry that has not been applied completely may attach a key, or that it grants again. */
function unappliedAttachments(loop: RevokeEmptyParts['loop']): Set<bigint> {
  const leases = new Set<bigint>()
  const noteTxn = ({ success, failure }: etcdserverpb.TxnRequest): void => {
    for (const { request } of [...success, ...failure]) {
      if (request?.case === 'requestPut') leases.add(request.value.lease)
      else if (request?.case === 'requestTxn') noteTxn(request.value)
    }
  }
  if (loop.appliedIndex >= loop.lastIndex) return leases
  for (const { type, data } of loop.logEntries(loop.appliedIndex + 1, loop.lastIndex)) {
    if (type !== EntryType.EntryNormal || data === undefined || data.length === 0) continue
    const proposal = decodeProposal(data)
    if (proposal.kind === 'v2') continue
    const { put, txn, leaseGrant } = proposal.request
    if (put !== undefined) leases.add(put.lease)
    if (leaseGrant !== undefined) leases.add(leaseGrant.ID)
    if (txn !== undefined) noteTxn(txn)
  }
  return leases
}
