import type { IncomingMessage, ServerResponse } from 'node:http'
import { ApiError, hexId, parseHexId } from '@etcd-ts/api'
import { MetadataList } from '@etcd-ts/grpc'
import { peerRoutes, routeOf } from '../../state-machine/auth/access-table.ts'
import { mayBeBrowser } from '../../api/http/browser-headers.ts'
import { cancelOnHalfClose, sendError, sendNotFound, targetOf } from '../../api/http/responses.ts'
import type { Member } from '../member.ts'

export function peerHttpHandler(
  member: Member,
): (request: IncomingMessage, response: ServerResponse) => void {
  const { parts } = member
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    if (!member.handlePeerRequest(request, response)) sendNotFound(response)
  }
  const serveRoot = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    // Only a token, which is what etcd forwards. A password or a certificate would bypass the checks of the client port.
    const { authorization } = request.headers
    const call = { metadata: MetadataList.from(authorization ? { authorization } : {}), socket: undefined }
    try {
      await parts.requesters.resolveToken(call)
      parts.authStore.checkRoot(parts.requesters.of(call))
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      // As in etcd. A member that forwarded a promotion interprets 500 as "the client must send it to the leader".
      sendError(response, 500, error.message)
      return
    }
    serve(request, response)
  }
  return (request, response) => {
    // Only probes half-close. A member that closes its connection has given up, for example on a lease renewal.
    if (request.method !== 'GET') cancelOnHalfClose(response)
    const route = routeOf(peerRoutes, targetOf(request).pathname)
    if (route === undefined) sendNotFound(response)
    else if (mayBeBrowser(request)) sendError(response, 403, 'browser requests are not allowed on a peer URL')
    else if (route.needs === 'peerPort' || !parts.requesters.isRequired || namesMember(member, request))
      serve(request, response)
    else parts.barrier.watch(serveRoot(request, response), () => response.destroy())
  }
}

/**
 * Whether a request claims to come from a member. The claim is not verified, but neither is that of a Raft message,
 * which could make the same change.
 */
function namesMember({ cluster }: Member, { headers }: IncomingMessage): boolean {
  const id = parseHexId(String(headers['x-server-from']))
  return (
    headers['x-etcd-cluster-id'] === hexId(cluster.id) && id !== undefined && cluster.member(id) !== undefined
  )
}
