/**
 * Asks peer URLs who is there, with etcd's `GET /members`. A member that has no identity yet responds with 503 and the
 * headers below, which etcd takes for no response.
 */
import { parseHexId } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { type RemoteCluster, membersIn } from '../bootstrap/remote-cluster.ts'
import type { PeerHttp, PeerResponse } from '../membership/peer-http.ts'
import { CONNECTED_HEADER } from '../peer/endpoints.ts'

/** A random name of the process, by which it recognizes its own response. */
export const PROCESS_HEADER = 'x-etcd-ts-process'
/** The id under which it offers to found a cluster, if it does. */
export const OFFER_HEADER = 'x-etcd-ts-offer'
/** A hash of its `--initial-cluster` and `--initial-cluster-token`. */
export const SETTINGS_HEADER = 'x-etcd-ts-settings'
/** In a request: the founder will create a cluster from the responses. */
export const FOUNDING_HEADER = 'x-etcd-ts-founding'

const TIMEOUT_MS = 2000

export interface Running extends RemoteCluster {
  readonly state: 'running'
  /** The ids of the peers to which it has a connection. etcd does not report them. */
  readonly connected: readonly bigint[]
}

export interface Waiting {
  readonly state: 'waiting'
  readonly process: string
  readonly offer: bigint | undefined
  readonly settings: string | undefined
}

export type Sighting = Running | Waiting | { readonly state: 'unknown'; readonly error: string }

/** Asks all URLs of one member concurrently. A running member outweighs any other response. Never rejects. */
export async function look(
  peerHttp: PeerHttp,
  urls: readonly string[],
  isFounding = false,
): Promise<Sighting> {
  const headers = isFounding ? { [FOUNDING_HEADER]: 'true' } : {}
  const ask = (url: string): Promise<Sighting> =>
    peerHttp
      .request({ url: `${url}/members`, headers, timeoutMs: TIMEOUT_MS })
      .then(sightingOf)
      .catch((error: unknown) => ({ state: 'unknown', error: messageOf(error) }))
  const all = await Promise.all(urls.map(ask))
  const best = all.find(isRunning) ?? all.find(({ state }) => state === 'waiting') ?? all[0]
  return best ?? { state: 'unknown', error: 'no peer URL' }
}

export function isRunning(sighting: Sighting): sighting is Running {
  return sighting.state === 'running'
}

function sightingOf(response: PeerResponse): Sighting {
  const { headers } = response
  const process = headers[PROCESS_HEADER]
  if (process !== undefined) {
    const offer = parseHexId(headers[OFFER_HEADER] ?? '')
    return { state: 'waiting', process, offer, settings: headers[SETTINGS_HEADER] }
  }
  const members = membersIn(response)
  const clusterId = parseHexId(headers['x-etcd-cluster-id'] ?? '')
  if (clusterId === undefined) throw new Error('the response has no cluster ID')
  const connected = (headers[CONNECTED_HEADER] ?? '').split(',').flatMap((id) => parseHexId(id) ?? [])
  return { state: 'running', clusterId, members, connected }
}
