import { COMPAT_VERSION, hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import { MIN_CLUSTER_VERSION } from '../config/index.ts'
import type { PeerHttp } from '../membership/peer-http.ts'
import { isFromCluster, requestHeaders } from '../peer/compatibility.ts'
import { fetchMembers } from './remote-cluster.ts'

/** The start waits for this, so a peer that is down must not take long. */
const TIMEOUT_MS = 1000
const GONE = 410

/** Asks the peers whether a member was removed while it was down. Peers that do not respond are ignored. */
export async function isRemovedByPeers(
  peerHttp: PeerHttp,
  { memberId, clusterId }: { readonly memberId: bigint; readonly clusterId: bigint },
  members: readonly Member[],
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
