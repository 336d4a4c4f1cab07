import { createHash } from 'node:crypto'

/** The first eight bytes of the SHA-1 of `parts`, big-endian. etcd derives all member and cluster ids this way. */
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
 * The id of a member added to a running cluster.
 * @param wallSeconds the time of the addition, so that re-adding the same URLs gives a new id
 */
export function addedMemberId(peerUrls: readonly string[], wallSeconds: number): bigint {
  return sha1Id([...[...peerUrls].sort(), String(wallSeconds)])
}

/** The id of a restored cluster whose members must also agree on `state`. */
export function restoredClusterId(memberIds: readonly bigint[], state: Uint8Array): bigint {
  return sha1Id([String(clusterIdOf(memberIds)), state])
}

/** The id of a new cluster. It never changes afterwards. */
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
