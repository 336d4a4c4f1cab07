/**
 * Asks peer URLs who is there, with etcd's `GET /members`. A member that has no identity yet responds with 503 and the
 * headers below, which etcd takes for no response.
 */
import { parseHexId } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import type { PeerHttp, PeerResponse } from '../../consensus/membership/peer-http.ts'
import type { Wanted } from '../../consensus/membership/wanted.ts'
import {
  CONNECTED_HEADER,
  RECOVERED_HEADER,
  REPLACED_HEADER,
  REVISION_HEADER,
  TOKEN_HEADER,
  WANTED_HEADER,
} from '../../transport/peer/endpoints.ts'
import { type RemoteCluster, clusterIn } from './remote-cluster.ts'

/** A random name of the process, by which it recognizes its own response. */
export const PROCESS_HEADER = 'x-etcd-ts-process'
/** The id under which it offers to found a cluster, if it does. */
export const OFFER_HEADER = 'x-etcd-ts-offer'
/** A hash of its `--initial-cluster` and `--initial-cluster-token`. */
export const SETTINGS_HEADER = 'x-etcd-ts-settings'
/** A hash of its `--name`. */
export const NAME_HEADER = 'x-etcd-ts-name'
/** What it can contribute to `--restore-from`. */
export const RESTORE_HEADER = 'x-etcd-ts-restore'
/** In a request: the founder will create a cluster from the responses. */
export const FOUNDING_HEADER = 'x-etcd-ts-founding'

const TIMEOUT_MS = 2000

export interface Running extends RemoteCluster {
  readonly state: 'running'
  /** The ids of the peers to which it has a connection. etcd does not report them. */
  readonly connected: readonly bigint[]
  readonly tokenDigest: string | undefined
  /** 0 if it does not report one. */
  readonly revision: number
  /** The clusters that its own has replaced. etcd does not report them. */
  readonly replacedIds: readonly bigint[]
  readonly isRecovered: boolean
  readonly wanted: Wanted | undefined
}

export interface Waiting {
  readonly state: 'waiting'
  readonly process: string
  readonly offer: bigint | undefined
  readonly settings: string | undefined
  readonly restore: string | undefined
  readonly nameDigest: string | undefined
}

/** What a request to a member's peer URLs has found: a running member, one that waits for a cluster, or neither. */
export type Sighting = Running | Waiting | { readonly state: 'unknown'; readonly error: string }

/** Asks all URLs of one member concurrently. A running member outweighs any other response. Never rejects. */
export async function look(
  peerHttp: PeerHttp,
  urls: readonly string[],
  headers: Readonly<Record<string, string>> = {},
): Promise<Sighting> {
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

/** What the most current of these members says about the name in the request. */
export function isWantedBy(running: readonly Running[]): boolean | undefined {
  const records = running.flatMap(({ wanted }) => wanted ?? [])
  return records.sort((a, b) => b.index - a.index)[0]?.isWanted
}

function sightingOf(response: PeerResponse): Sighting {
  const { headers } = response
  const process = headers[PROCESS_HEADER]
  if (process !== undefined) {
    const offer = parseHexId(headers[OFFER_HEADER] ?? '')
    return {
      state: 'waiting',
      process,
      offer,
      settings: headers[SETTINGS_HEADER],
      restore: headers[RESTORE_HEADER],
      nameDigest: headers[NAME_HEADER],
    }
  }
  const idsIn = (name: string): bigint[] =>
    (headers[name] ?? '').split(',').flatMap((id) => parseHexId(id) ?? [])
  const [isWanted, index] = headers[WANTED_HEADER]?.split(' ') ?? []
  const wanted = index === undefined ? undefined : { isWanted: isWanted === 'true', index: Number(index) }
  const revision = Number(headers[REVISION_HEADER] ?? 0)
  return {
    state: 'running',
    ...clusterIn(response),
    connected: idsIn(CONNECTED_HEADER),
    replacedIds: idsIn(REPLACED_HEADER),
    isRecovered: headers[RECOVERED_HEADER] !== undefined,
    tokenDigest: headers[TOKEN_HEADER],
    revision,
    wanted,
  }
}
