import { COMPAT_VERSION, hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import type { Clock } from '@etcd-ts/platform'
import { MIN_CLUSTER_VERSION, type ServerConfig, parseInitialCluster } from '../../common/config/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Removal } from '../../consensus/membership/removal.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import { isFromCluster, requestHeaders } from '../../transport/peer/compatibility.ts'
import { fetchMembers } from './remote-cluster.ts'

/** The start waits for this, so a peer that is down must not take long. */
const TIMEOUT_MS = 1000
const GONE = 410
const CHECK_MS = 2000

export interface RemovalWatchParts {
  readonly memberId: bigint
  readonly config: Pick<ServerConfig, 'name' | 'initialCluster'>
  readonly cluster: Pick<Cluster, 'id' | 'member'>
  readonly remotes: readonly Member[]
  readonly removal: Pick<Removal, 'reportedBy'>
  readonly peerHttp: PeerHttp
  readonly clock: Clock
  readonly tasks: { readonly signal: AbortSignal }
}

/** Until a new member has applied its own addition, it may have no stream to a peer on which to learn of its removal. */
export async function watchForRemoval(parts: RemovalWatchParts): Promise<void> {
  const { memberId, config, cluster, remotes, removal, peerHttp, clock, tasks } = parts
  const isUnlisted = (): boolean => cluster.member(memberId) === undefined
  while (isUnlisted() && (await clock.sleep(CHECK_MS, tasks.signal)) && isUnlisted()) {
    const peers = remotes.length > 0 ? remotes : listedPeers(config)
    if (await isRemovedByPeers(peerHttp, { memberId, clusterId: cluster.id }, peers))
      return removal.reportedBy()
  }
}

function listedPeers({
  name,
  initialCluster,
}: RemovalWatchParts['config']): Pick<Member, 'id' | 'peerUrls'>[] {
  try {
    const others = [...parseInitialCluster(initialCluster)].filter(([listed]) => listed !== name)
    return others.map(([, urls]) => ({ id: 0n, peerUrls: urls.map(({ text }) => text) }))
  } catch {
    return [] // a restart does not need a valid list
  }
}

/** Asks the peers whether a member was removed while it was down. Peers that do not respond are ignored. */
export async function isRemovedByPeers(
  peerHttp: PeerHttp,
  { memberId, clusterId }: { readonly memberId: bigint; readonly clusterId: bigint },
  members: readonly Pick<Member, 'id' | 'peerUrls'>[],
): Promise<boolean> {
  const local = {
    memberId,
    clusterId,
    serverVersion: COMPAT_VERSION,
    minClusterVersion: MIN_CLUSTER_VERSION,
    advertisePeerUrls: [],
  }
  const saysRemoved = async (url: string): Promise<boolean> => {
    const known = await fetchMembers(peerHttp, [url], TIMEOUT_MS)
    if (known.clusterId !== clusterId || known.members.some(({ id }) => id === memberId)) return false
    // The peer may only be behind. Its response to a stream request is definite, but it logs a warning.
    const { status, headers } = await peerHttp.request({
      url: `${url}/raft/stream/message/${hexId(memberId)}`,
      headers: requestHeaders(local),
      timeoutMs: TIMEOUT_MS,
    })
    return status === GONE && isFromCluster(headers, local)
  }
  const urls = members.flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls))
  return (await Promise.all(urls.map((url) => saysRemoved(url).catch(() => false)))).includes(true)
}
