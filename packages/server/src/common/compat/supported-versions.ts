/** Which cluster versions and peers a release works with. Patch numbers never matter. */
import { isOlderRelease } from './version.ts'

/** What a member announces to its peers. */
interface Announced {
  readonly serverVersion: string
  readonly minClusterVersion: string
}

/** A release does not know the rules of a later cluster version, and could diverge under them. */
export function supportsClusterVersion(serverVersion: string, clusterVersion: string | undefined): boolean {
  return !isOlderRelease(serverVersion, clusterVersion)
}

/** Whether a change of the cluster version lowers it. `from` is undefined in a new cluster. */
export function isDowngrade({ from, to }: { from: string | undefined; to: string }): boolean {
  return isOlderRelease(to, from)
}

/** Two members exchange messages only if each supports the minimum cluster version of the other. */
export function canBePeers(a: Announced, b: Announced): boolean {
  return (
    supportsClusterVersion(a.serverVersion, b.minClusterVersion) &&
    supportsClusterVersion(b.serverVersion, a.minClusterVersion)
  )
}

/** etcd 2.1 introduced the streams of the peer protocol. */
export function hasPeerStreams(serverVersion: string): boolean {
  return !isOlderRelease(serverVersion, '2.1.0')
}
