import { hexId } from '@etcd-ts/api'
import { holdsV2Data } from '@etcd-ts/data-dir'
import type { Logger } from '../log/index.ts'
import type { Cluster } from './cluster.ts'
import { isAtLeast } from './version.ts'

/** What a peer says about itself in the headers of every connection. */
export interface PeerRelease {
  /** For example `3.7.4`. */
  readonly version: string
  readonly isEtcdTs: boolean
}

export interface PeerReleasesParts {
  readonly cluster: Pick<Cluster, 'isRemoved' | 'v2'>
  readonly logger: Logger
}

/** Which peers can apply v2 requests, going by their latest connection since this member started. */
export class PeerReleases {
  readonly #parts: PeerReleasesParts
  readonly #seen = new Set<bigint>()
  readonly #withoutV2 = new Map<bigint, string>()

  constructor(parts: PeerReleasesParts) {
    this.#parts = parts
  }

  /** Called for every connection with a member, before any of its messages is delivered. */
  connected(id: bigint, { version, isEtcdTs }: PeerRelease): void {
    const { cluster, logger } = this.#parts
    if (!this.#seen.has(id)) this.#forgetRemoved()
    this.#seen.add(id)
    if (isEtcdTs || !isAtLeast(version, 6)) {
      this.#withoutV2.delete(id)
      return
    }
    if (!this.#withoutV2.has(id) && holdsV2Data(cluster.v2)) {
      logger.warn('the cluster has v2 data, but a member runs a release of etcd without the v2 API', {
        'remote-peer-id': hexId(id),
        'remote-peer-server-version': version,
        advice: 'run etcd-ts on that member, or remove it',
      })
    }
    this.#withoutV2.set(id, version)
  }

  hasSeen(id: bigint): boolean {
    return this.#seen.has(id)
  }

  /** The peer's version if it was last seen running etcd 3.6 or later, otherwise undefined. */
  withoutV2(id: bigint): string | undefined {
    return this.#withoutV2.get(id)
  }

  #forgetRemoved(): void {
    for (const id of this.#seen) {
      if (!this.#parts.cluster.isRemoved(id)) continue
      this.#seen.delete(id)
      this.#withoutV2.delete(id)
    }
  }
}
