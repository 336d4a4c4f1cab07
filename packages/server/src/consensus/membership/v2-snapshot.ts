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
import { V2Store } from '@etcd-ts/v2store'

/** Encodes a v2 store that holds only `state`. */
export function v2SnapshotOf(state: ClusterState): Uint8Array {
  const store = new V2Store({ nowNs: () => 0n })
  writeV2ClusterState(store, state)
  return store.format()
}
