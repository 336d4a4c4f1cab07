import { OWN_VERSION } from '@etcd-ts/api'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { StorageVersion } from '../../consensus/membership/storage-version.ts'
import { sendOk, rejectsMethod, targetOf } from './responses.ts'
import type { HttpRequest, HttpResponse } from './messages.ts'

export interface VersionParts {
  readonly cluster: Pick<Cluster, 'version'>
  readonly storageVersion: Pick<StorageVersion, 'current'>
}

/**
 * Serves `/version` on both client and peer listeners. Members tell etcd-ts from etcd by the field `etcdts`.
 *
 * @param release the release of etcd to report
 * @returns false for any other path
 */
export function handleVersion(
  { cluster, storageVersion }: VersionParts,
  release: string,
  request: HttpRequest,
  response: HttpResponse,
): boolean {
  if (targetOf(request).pathname !== '/version') return false
  if (rejectsMethod(request, response, ['GET'])) return true
  const versions = {
    etcdserver: release,
    etcdcluster: cluster.version ?? 'not_decided',
    storage: storageVersion.current,
    etcdts: OWN_VERSION,
  }
  sendOk(response, 'application/json', JSON.stringify(versions))
  return true
}
