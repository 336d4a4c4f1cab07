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
import { type ClusterState, writeV2ClusterState } from '@etcd-ts/data-dir'
import { type Task, runToCompletion } from '@etcd-ts/platform'
import { type V2Image, V2Store, parseSnapshot } from '@etcd-ts/v2store'
import type { Cluster } from './cluster.ts'

/** Encodes the v2 store as it was when `image` was taken. */
export function* encodeV2Snapshot(image: V2Image): Task<Uint8Array> {
  const chunks: Uint8Array[] = []
  for (const chunk of image.chunks()) {
    chunks.push(Buffer.from(chunk))
    yield
  }
  // Even the copy needs steps, because it causes a page fault for every 4 KiB.
  const json = Buffer.allocUnsafe(chunks.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const chunk of chunks) {
    json.set(chunk, at)
    at += chunk.length
    yield
  }
  return json
}

/** Encodes a v2 store that holds only `state`. */
export function v2SnapshotOf(state: ClusterState): Uint8Array {
  const store = new V2Store({ nowNs: () => 0n })
  writeV2ClusterState(store, state)
  return runToCompletion(encodeV2Snapshot(store.image()))
}

/** Restores `cluster` from the data of a Raft snapshot. @throws Error if it has no valid membership */
export function restoreV2Snapshot(cluster: Cluster, data: Uint8Array): void {
  cluster.restoreV2(runToCompletion(parseSnapshot(data)))
}
