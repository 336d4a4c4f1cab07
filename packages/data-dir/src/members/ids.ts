import { createHash } from 'node:crypto'

/** The first eight bytes of SHA-1 over `parts`, big-endian: etcd makes all member and cluster ids like this. */
function sha1Id(parts: readonly (string | Uint8Array)[]): bigint {
  const hash = createHash('sha1')
  for (const part of parts) hash.update(part)
  return hash.digest().readBigUInt64BE(0)
}

/**
 * The id of a member of the initial cluster.
 * @param peerUrls advertised peer URLs, in any order
 * @param token `--initial-cluster-token`
 */
export function bootstrapMemberId(peerUrls: readonly string[], token: string): bigint {
  return sha1Id([...[...peerUrls].sort(), token])
}

/**
 * The id of a member that is added to a running cluster.
 * @param wallSeconds time of the addition: a later one with the same URLs is another member
 */
export function addedMemberId(peerUrls: readonly string[], wallSeconds: number): bigint {
  return sha1Id([...[...peerUrls].sort(), String(wallSeconds)])
}

/** The id of a new cluster, which keeps it for ever. */
export function clusterIdOf(memberIds: readonly bigint[]): bigint {
  const bytes = [...memberIds]
    .sort((a, b) => (a < b ? -1 : 1))
    .map((id) => {
      const part = Buffer.alloc(8)
      part.writeBigUInt64BE(id)
      return part
    })
  return sha1Id(bytes)
}
