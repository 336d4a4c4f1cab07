import { parseVersion } from '@etcd-ts/api'
import type { RowEditor } from '@etcd-ts/backend'

/** The latest etcd 3.N whose storage format is known. */
export const MINOR_MAX = 7
/** The first etcd 3.N that records a storage version, and takes the membership from the backend. */
export const MINOR_WITH_VERSION = 6
export const VERSION_ROW = Buffer.from('storageVersion')

/** The N of a version `3.N.0`: 0 if there is no version, and Infinity for another major version. */
export function minorOf(version: string | undefined): number {
  if (version === undefined || version === '') return 0
  const parsed = parseVersion(version) ?? parseVersion(`${version}.0`)
  return parsed?.major === 3 ? parsed.minor : Infinity
}

/** @throws Error if a release that etcd-ts does not know has written the database */
export function checkStorageVersion(rows: Pick<RowEditor, 'get'>): void {
  checkSupported('storage', Buffer.from(rows.get('meta', VERSION_ROW) ?? []).toString())
}

/** @throws Error if `version` is of a release that etcd-ts does not know */
export function checkSupported(kind: 'storage' | 'cluster', version: string | undefined): void {
  if (minorOf(version) <= MINOR_MAX) return
  throw new Error(
    `${kind} version "${version}" is not supported: downgrade the cluster to 3.${MINOR_MAX} with etcd first`,
  )
}
