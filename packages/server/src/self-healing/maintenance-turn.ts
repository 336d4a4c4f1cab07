import { type PeerReportParts, type PeerState, peerStates } from './peer-view.ts'

export type Maintenance = 'defragmentation' | 'repair'

/**
 * Keeps two members from starting the same maintenance in reliance on each other.
 *
 * A member announces its claim before it asks the others, and keeps it until it has acted. Of two that try at the same time, at
 * least one therefore sees the other's claim. This involves no leader, and a claim ends with its process. Members of etcd make
 * no claims, and start no maintenance by themselves.
 */
export class MaintenanceTurn {
  readonly #parts: PeerReportParts
  readonly #claims = new Set<Maintenance>()

  constructor(parts: PeerReportParts) {
    this.#parts = parts
  }

  hasClaim(maintenance: Maintenance): boolean {
    return this.#claims.has(maintenance)
  }

  /** @param act decides from the state of the peers whether to go ahead, and does so */
  async claim<Result>(
    maintenance: Maintenance,
    act: (peers: readonly PeerState[]) => Result | Promise<Result>,
  ): Promise<Result> {
    // The end of one claim would withdraw the other.
    if (this.#claims.has(maintenance)) throw new Error(`a second claim for ${maintenance}`)
    this.#claims.add(maintenance)
    try {
      return await act(await peerStates(this.#parts))
    } finally {
      this.#claims.delete(maintenance)
    }
  }
}
