import type { IncomingHttpHeaders } from 'node:http'
import { type etcdts, parseHexId } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import { headerOf } from './compatibility.ts'

/** Any process can name any peer URL. */
const URLS_MAX = 64
/** Several times the longest pause between two dials of a running member. */
const EXPIRY_MS = 5000

/** The members of other clusters that have dialled this member, or responded to it. */
export class ForeignPeers {
  readonly #clusterId: bigint
  readonly #clock: Clock
  /** By peer URL, the least recently seen first. */
  readonly #seen = new Map<string, etcdts.ForeignPeer & { readonly atMs: number }>()

  constructor(clusterId: bigint, clock: Clock) {
    this.#clusterId = clusterId
    this.#clock = clock
  }

  /** Records a rejected request or its response, if the headers name another cluster. */
  note(url: string, headers: IncomingHttpHeaders): void {
    const clusterId = parseHexId(headerOf(headers, 'x-etcd-cluster-id'))
    if (clusterId === undefined || clusterId === this.#clusterId) return
    this.#seen.delete(url)
    this.#seen.set(url, { url, clusterId, atMs: this.#clock.monotonicMs() })
    if (this.#seen.size > URLS_MAX) this.#seen.delete(this.#seen.keys().next().value!)
  }

  list(): etcdts.ForeignPeer[] {
    return [...this.#seen.values()].filter(({ atMs }) => this.#clock.monotonicMs() - atMs < EXPIRY_MS)
  }
}
