import { COMPAT_VERSION } from '@etcd-ts/api'
import type { Cluster } from '../membership/cluster.ts'
import { sendOk, rejectsMethod, targetOf } from './responses.ts'
import type { HttpRequest, HttpResponse } from './messages.ts'

/** Serves `/version` on both client and peer listeners. @returns false for any other path */
export function handleVersion(
  cluster: Pick<Cluster, 'version'>,
  request: HttpRequest,
  response: HttpResponse,
): boolean {
  if (targetOf(request).pathname !== '/version') return false
  if (rejectsMethod(request, response, ['GET'])) return true
  const versions = { etcdserver: COMPAT_VERSION, etcdcluster: cluster.version ?? 'not_decided' }
  sendOk(response, 'application/json', JSON.stringify(versions))
  return true
}
