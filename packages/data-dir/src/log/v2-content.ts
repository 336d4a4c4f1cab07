import { decodeProposal, raftpb } from '@etcd-ts/api'
import { systemDisk } from '@etcd-ts/platform'
import { V2Store } from '@etcd-ts/v2store'
import type { DataPaths } from '../paths.ts'
import { readLog } from './stored-log.ts'

/** The cluster's own directory in the v2 store. */
const CLUSTER = '/0'
/** The keys that members write there themselves: their attributes and the cluster version. */
const OWN_KEYS = /^\/0\/(members\/[0-9a-fA-F]{1,16}\/attributes|version$)/

/** Where a data directory has v2 keys, which etcd 3.6 rejects. */
export interface V2Content {
  readonly inStore: boolean
  readonly inLog: boolean
}

/** Searches for v2 keys without modifying anything. @throws WalError, a file system error */
export function findV2Content(paths: DataPaths): V2Content {
  const { snapshot, entries } = readLog(systemDisk, paths)
  return { inStore: holdsKeys(snapshot), inLog: entries.some(writesKeys) }
}

function holdsKeys(snapshot: raftpb.Snapshot | undefined): boolean {
  if (snapshot?.data === undefined) return false
  const store = new V2Store({ nowNs: () => 0n })
  store.restore(Buffer.from(snapshot.data).toString('utf8'))
  const { nodes = [] } = store.get('/', { recursive: true, sorted: false }).node
  return nodes.some(({ key, nodes: children = [] }) => key !== CLUSTER && children.length > 0)
}

function writesKeys({ type, data }: raftpb.Entry): boolean {
  if (type !== raftpb.EntryType.EntryNormal || data === undefined || data.length === 0) return false
  const proposal = decodeProposal(data)
  if (proposal.kind !== 'v2') return false
  const { Method: method, Path: path } = proposal.request
  return method !== 'PUT' || !OWN_KEYS.test(path)
}
