/**
 * The data of a Raft snapshot (in `.snap` files and `MsgSnap`) is the v2 store as JSON. etcd 3.4 and 3.5 read the
 * membership and the cluster version from it:
 *
 *     /0/members/<id hex>/raftAttributes   {"peerURLs":[..],"isLearner":true?}
 *     /0/members/<id hex>/attributes       {"name":..,"clientURLs":[..]}      once published
 *     /0/removed_members/<id hex>          empty
 *     /0/version                           X.Y.0
 *
 * The same document holds the keys of the v2 API.
 */
import { type Clock, runToCompletion } from '@etcd-ts/platform'
import { type V2Image, parseSnapshot } from '@etcd-ts/v2store'
import type { Cluster } from './cluster.ts'

/** Writes the v2 store as it was when `image` was taken, in steps: other work goes on between them. */
export async function encodeV2Snapshot(image: V2Image, clock: Clock): Promise<Uint8Array> {
  const nextTurn = (): Promise<void> => new Promise((resolve) => clock.soon(resolve))
  const parts: Uint8Array[] = []
  for (const chunk of image.chunks()) {
    if (parts.length > 0) await nextTurn()
    parts.push(Buffer.from(chunk))
  }
  // Even a copy takes long: the system has to find a page for every 4 KiB.
  const json = Buffer.allocUnsafe(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    if (at > 0) await nextTurn()
    json.set(part, at)
    at += part.length
  }
  return json
}

/** Restores `cluster` from the data of a Raft snapshot. @throws Error if it has no valid membership */
export function restoreV2Snapshot(cluster: Cluster, data: Uint8Array): void {
  cluster.restoreV2(runToCompletion(parseSnapshot(data)))
}
