import type { ClusterView } from './cluster-view.ts'
import type { ExaminedMember, Finding } from './finding-types.ts'
import { addressOf } from './member-facts.ts'

/** Another cluster runs where the client or a member expects this one. No remedy: only the operator knows which writes matter. */
export function otherCluster({ facts, responding, down, details }: ClusterView): Finding[] {
  const isAt = ({ peerUrls, clientUrls }: ExaminedMember, url: string): boolean =>
    [...peerUrls, ...clientUrls].some((own) => addressOf(own) === addressOf(url))
  // The URL of a member that the cluster hears from may lead anywhere, as when that member runs in a container.
  const foreign = [
    ...(details.foreignEndpoints ?? []),
    ...responding.flatMap(({ facts }) => facts.report?.foreignPeers ?? []),
  ].filter(({ url }) => facts.members.every((member) => down.includes(member) || !isAt(member, url)))
  const clusterId = responding.find(({ facts }) => facts.clusterId !== undefined)?.facts.clusterId
  if (foreign.length === 0 || clusterId === undefined) return []
  const others = [...new Set(foreign.map((each) => each.clusterId))].map((id) => ({
    id,
    urls: [...new Set(foreign.filter((each) => each.clusterId === id).map(({ url }) => url))].sort(),
  }))
  // A host that was started with the same peer URLs and token has the same member ID in both. A client URL may only have been reused.
  const members = down.filter(
    ({ id, peerUrls }) =>
      foreign.some(({ url }) => peerUrls.includes(url)) ||
      details.foreignEndpoints?.some(({ memberId }) => memberId === id),
  )
  return [{ kind: 'otherCluster', severity: 'critical', members, remedies: [], clusterId, others }]
}
