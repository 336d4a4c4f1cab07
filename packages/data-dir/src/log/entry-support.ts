/** Which log entries each release of etcd can apply. */
import { type Proposal, decodeProposal, raftpb } from '@etcd-ts/api'
import { minorOf } from '../storage-version.ts'

/** The keys that members write to the v2 store themselves: their attributes and the cluster version. */
const OWN_KEYS = /^\/0\/(members\/[0-9a-fA-F]{1,16}\/attributes|version)$/

/** The request in an entry; undefined for a configuration change or a new leader's empty entry. */
export function proposalOf({ type, data }: Pick<raftpb.Entry, 'type' | 'data'>): Proposal | undefined {
  const isRequest = type === raftpb.EntryType.EntryNormal && data !== undefined && data.length > 0
  return isRequest ? decodeProposal(data) : undefined
}

/** Whether a request comes from a client of the v2 API, or expires its keys. */
export function isV2Call(proposal: Proposal | undefined): boolean {
  return (
    proposal?.kind === 'v2' && (proposal.request.Method !== 'PUT' || !OWN_KEYS.test(proposal.request.Path))
  )
}

/** Whether an entry is a record of `etcdctl member leave`. */
export function isLeaveRecord(entry: raftpb.Entry): boolean {
  const proposal = proposalOf(entry)
  return proposal?.kind === 'v2' && proposal.request.Path.startsWith('/0/wanted/')
}

/** The cluster version that a request sets, if any. */
export function versionSetBy(proposal: Proposal | undefined): string | undefined {
  if (proposal?.kind !== 'v2') return proposal?.request.clusterVersionSet?.ver
  return proposal.request.Path === '/0/version' ? proposal.request.Val : undefined
}

/** Describes an entry that etcd 3.N would fail on or ignore. Returns undefined for any other. */
export function unsupportedBy(minor: number, entry: raftpb.Entry): string | undefined {
  const proposal = proposalOf(entry)
  if (proposal === undefined) return undefined
  const version = versionSetBy(proposal)
  if (minorOf(version) > minor) return `cluster version ${version}`
  if (proposal.kind === 'v2') return minor >= (isV2Call(proposal) ? 6 : 7) ? 'a v2 request' : undefined
  const { clusterVersionSet, clusterMemberAttrSet, downgradeInfoSet, authStatus, downgradeVersionTest } =
    proposal.request
  if (minor < 6 && downgradeVersionTest !== undefined) return 'a request of etcd 3.6'
  if (
    minor < 5 &&
    (clusterVersionSet ?? clusterMemberAttrSet ?? downgradeInfoSet ?? authStatus) !== undefined
  )
    return 'a request of etcd 3.5'
  if (minor === 5 && downgradeInfoSet?.enabled === true && minorOf(downgradeInfoSet.ver) !== minor)
    return `a downgrade to ${downgradeInfoSet.ver}`
  return undefined
}
