import { hexId } from '@etcd-ts/api'
import { type Member } from '@etcd-ts/data-dir'
import type { PeerHttp } from '../membership/peer-http.ts'

/** The path at which members ask each other to send their state to the member whose id follows. */
export const STATE_PATH = '/members/state/'

export interface StateRequestParts {
  readonly memberId: bigint
  readonly cluster: { readonly id: bigint }
  readonly peerHttp: PeerHttp
}

/** How long a member may take to send its state. */
const TRANSFER_MS = 10 * 60_000

/**
 * Has a member send its state to this one.
 *
 * @returns whether it has; false if it cannot, because it is a member of etcd
 * @throws Error if it does not answer, or fails
 */
export async function requestState(
  { peerUrls }: Member,
  { memberId, cluster, peerHttp }: StateRequestParts,
): Promise<boolean> {
  let failure: unknown
  for (const peerUrl of peerUrls) {
    try {
      const { status, body } = await peerHttp.request({
        url: `${peerUrl}${STATE_PATH}${hexId(memberId)}`,
        method: 'POST',
        headers: { 'x-etcd-cluster-id': hexId(cluster.id) },
        timeoutMs: TRANSFER_MS,
      })
      if (status === 204) return true
      if (status === 404) return false
      failure = new Error(`${peerUrl} has answered ${status}: ${body.toString('utf8').trim()}`)
    } catch (error) {
      failure = error
    }
  }
  throw failure
}
