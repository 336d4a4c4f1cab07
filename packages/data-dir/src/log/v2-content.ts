import { systemDisk } from '@etcd-ts/platform'
import type { V2Store } from '@etcd-ts/v2store'
import type { DataPaths } from '../paths.ts'
import { isV2Call, proposalOf } from './entry-support.ts'
import { v2StoreOf } from './start-snapshot.ts'
import { readLog } from './stored-log.ts'

/** Where a data directory has v2 keys, which etcd 3.6 rejects. */
export interface V2Content {
  readonly inStore: boolean
  readonly inLog: boolean
}

/** Searches for v2 keys without modifying anything. @throws WalError, a file system error */
export function findV2Content(paths: DataPaths): V2Content {
  systemDisk.list(paths.snap) // for a wrong path, etcd's error names this directory
  const { snapshot, entries } = readLog(systemDisk, paths)
  return { inStore: holdsV2Data(v2StoreOf(snapshot)), inLog: entries.map(proposalOf).some(isV2Call) }
}

/** Whether the store has keys, users or roles. The directories that once held users and roles do not count. */
export function holdsV2Data(store: V2Store): boolean {
  return ['/1', '/2/users', '/2/roles'].some((path) => store.hasEntries(path))
}
