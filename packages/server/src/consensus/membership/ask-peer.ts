import { hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import { type PeerHttp, type PeerRequest, type PeerResponse, addressedTo } from './peer-http.ts'

export const CLUSTER_HEADER = 'x-etcd-cluster-id'

export interface PeerQuestion<Result> extends Omit<PeerRequest, 'url'> {
  readonly path: string
  /** Undefined if the response does not depend on the cluster. */
  readonly clusterId: bigint | undefined
  /** Whether to try all peer URLs at the same time, and not in order. The peer may then get the request several times. */
  readonly isConcurrent?: boolean
  /** Interprets a response. If it throws, the URL counts as failed. */
  read(this: void, response: PeerResponse, peerUrl: string): Result | Promise<Result>
  onFailure?(this: void, error: unknown, peerUrl: string): void
}

/**
 * Sends a request to a member, at each of its peer URLs until one gives a result.
 *
 * An address may have passed to another member, as pod IPs do. The request therefore names the cluster and the member, so that
 * any other rejects it. Not every endpoint checks that, so a success that names another cluster is a failure too.
 *
 * @throws AggregateError with the failure of each URL; the reason of `question.signal`
 */
export async function askPeer<Result>(
  peerHttp: PeerHttp,
  { id, peerUrls }: Pick<Member, 'id' | 'peerUrls'>,
  question: PeerQuestion<Result>,
): Promise<Result> {
  const { path, clusterId, isConcurrent, read, onFailure, ...request } = question
  const headers = { ...request.headers, ...addressedTo(id) }
  if (clusterId !== undefined) headers[CLUSTER_HEADER] = hexId(clusterId)
  const askAt = async (peerUrl: string): Promise<Result> => {
    try {
      const response = await peerHttp.request({ ...request, headers, url: peerUrl + path })
      const named = response.status < 300 ? response.headers[CLUSTER_HEADER] : undefined
      if (clusterId !== undefined && named !== undefined && named !== hexId(clusterId))
        throw new Error('cluster ID mismatch')
      return await read(response, peerUrl)
    } catch (error) {
      onFailure?.(error, peerUrl)
      throw error
    }
  }
  if (isConcurrent) return Promise.any(peerUrls.map(askAt))
  const errors: unknown[] = []
  for (const peerUrl of peerUrls) {
    try {
      return await askAt(peerUrl)
    } catch (error) {
      request.signal?.throwIfAborted()
      errors.push(error)
    }
  }
  throw new AggregateError(errors, `no peer URL of ${hexId(id)} has responded`)
}
