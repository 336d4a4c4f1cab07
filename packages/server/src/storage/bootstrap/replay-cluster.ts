import { raftpb } from '@etcd-ts/api'
import {
  type ClusterState,
  type MemberAttributes,
  type ReplayedCluster,
  type StoredLog,
  proposalOf,
} from '@etcd-ts/data-dir'
import { decodeConfChange, membershipChangeOf } from '../../state-machine/apply/membership-applier.ts'
import { V2Applier, alignV2Index } from '../../state-machine/apply/v2-applier.ts'
import { Cluster, type MembershipChange } from '../../consensus/membership/cluster.ts'
import {
  type StoredRole,
  learnersMaxOf,
  wasLearnerAccepted,
} from '../../consensus/membership/learner-limit.ts'
import { changesOnlyBackend } from '../../consensus/raft/entry-codec.ts'
import { InvalidEntry, decoded } from '../../consensus/raft/invalid-entry.ts'

/**
 * Applies a log to the membership and the v2 store, without a running member.
 *
 * @param stored the backend's membership, which has applied at least these entries
 */
export function replayCluster(
  { clusterId, snapshot, entries }: StoredLog,
  stored: ClusterState,
): ReplayedCluster {
  const cluster = new Cluster(clusterId)
  if (snapshot?.data !== undefined) cluster.restoreV2(snapshot.data)
  let hasSkipped = false
  const membership = {
    attributes(id: bigint, attributes: MemberAttributes): void {
      if (cluster.member(id) === undefined && !cluster.isRemoved(id)) hasSkipped = true
      else cluster.applyAttributes(id, attributes)
    },
    version: (version: string) => cluster.applyVersion(version),
  }
  const proposals = { resolve: () => undefined, reject: () => undefined }
  const v2 = new V2Applier({ store: cluster.v2, membership, proposals })
  for (const [at, entry] of entries.entries()) {
    if (entry.data === undefined) continue
    if (entry.type === raftpb.EntryType.EntryConfChange) {
      const confChange = decoded(entry, decodeConfChange)
      const change = membershipChangeOf(confChange)
      const acceptsLearner = (id: bigint): boolean => {
        const learnersMax = learnersMaxOf(confChange)
        if (learnersMax !== undefined) return cluster.learnerCount() < learnersMax
        // The directory does not record `--max-learners`, but the backend shows whether the learner was accepted.
        return wasLearnerAccepted(id, roleIn(stored, id), entries.slice(at + 1))
      }
      if (isAccepted(change, cluster, acceptsLearner)) cluster.apply(change)
      else hasSkipped = true
      continue
    }
    const proposal = changesOnlyBackend(entry.data) ? undefined : decoded(entry, () => proposalOf(entry))
    if (proposal === undefined) continue
    alignV2Index(cluster, proposal, entry.index)
    if (proposal.kind === 'v2') {
      try {
        v2.apply(-1, proposal.request, false)
      } catch (error) {
        throw error instanceof InvalidEntry ? error.at(entry) : error
      }
      continue
    }
    const { clusterVersionSet, clusterMemberAttrSet } = proposal.request
    if (clusterVersionSet !== undefined) membership.version(clusterVersionSet.ver)
    if (clusterMemberAttrSet === undefined) continue
    const { name = '', clientUrls = [] } = clusterMemberAttrSet.memberAttributes ?? {}
    membership.attributes(clusterMemberAttrSet.memberID, { name, clientUrls })
  }
  return {
    cluster: { members: cluster.members(), removed: cluster.removedIds(), version: cluster.version },
    v2: cluster.v2,
    hasSkipped,
  }
}

/** The membership after the entry `indexMax`, according to the WAL alone. */
export function clusterAt(log: StoredLog, indexMax: number): ClusterState {
  const entries = log.entries.filter(({ index }) => index <= indexMax)
  return replayCluster({ ...log, entries }, { members: [], removed: [], version: undefined }).cluster
}

function isAccepted(
  change: MembershipChange,
  cluster: Cluster,
  acceptsLearner: (id: bigint) => boolean,
): boolean {
  if (cluster.validate(change) !== undefined) return false
  if (change.kind === 'remove') return cluster.voters().some(({ id }) => id !== change.id)
  return change.kind !== 'add' || !change.member.isLearner || acceptsLearner(change.member.id)
}

function roleIn({ members, removed }: ClusterState, id: bigint): StoredRole {
  if (removed.includes(id)) return 'removed'
  const member = members.find((other) => other.id === id)
  return member && (member.isLearner ? 'learner' : 'voter')
}
