import type { mvccpb } from '@etcd-ts/api'
import type { PolledLease, PolledState } from '@etcd-ts/data-dir'
import { type Keeping, callOptions } from './keeping.ts'
import { checkCluster } from './one-cluster.ts'

const CONCURRENT_REQUESTS = 100
/** With more leases than this, only some polls list them, so that the member sends about this many ids a poll. */
const LISTED_PER_POLL = 10_000

/** Follows the leases of a cluster. A watch reports neither grants nor revocations, and of a key's lease only the id. */
export class LeasePoll {
  readonly #keeping: Keeping
  /** Leases of changed keys that were requested, since the watch stream began, and have not ended. */
  readonly #requested = new Set<bigint>()
  /** Leases of the keys that have changed since the last poll. Their ids may have been granted again, with other TTLs. */
  readonly #used = new Set<bigint>()
  /** Those of earlier polls whose results are not saved. */
  readonly #polled = new Set<bigint>()
  /** While the cluster does not respond, the changes that it has sent must not wait for it. */
  #isFailing = false
  #pollsToSkip = 0

  constructor(keeping: Keeping) {
    this.#keeping = keeping
  }

  /** Returns the leases that `events` are the first to mention, as far as the cluster still knows them. Does not throw. */
  async newOnes(events: readonly mvccpb.Event[]): Promise<PolledLease[]> {
    const ids = new Set<bigint>()
    for (const { kv } of events) {
      const id = kv?.lease ?? 0n
      if (id !== 0n) (this.#requested.has(id) || this.#isFailing ? this.#used : ids).add(id)
    }
    try {
      const leases = await this.#request([...ids])
      for (const { id } of leases) this.#requested.add(id)
      return leases
    } catch {
      // The next poll repeats the request, and reports its failure.
      this.#isFailing = true
      for (const id of ids) this.#used.add(id)
      return []
    }
  }

  /** Returns how the leases of the cluster differ from those of the backups. @throws ApiError, RpcError, OtherClusterError */
  async poll(): Promise<Pick<PolledState, 'leases' | 'endedLeases'>> {
    for (const id of this.#used) this.#polled.add(id)
    this.#used.clear()
    const { granted, endedLeases } = await this.#list()
    for (const id of endedLeases) this.#requested.delete(id)
    const leases = await this.#request([...new Set([...this.#polled, ...granted])])
    this.#isFailing = false
    return { leases, endedLeases }
  }

  /** The result of the last poll is in the backups. */
  saved(): void {
    this.#polled.clear()
  }

  async #list(): Promise<{ granted: bigint[]; endedLeases: bigint[] }> {
    const { client, writer } = this.#keeping
    if (this.#pollsToSkip-- > 0) return { granted: [], endedLeases: [] }
    // Those that are saved during the request may be newer than its response.
    const saved = new Set(writer.leases)
    const { header, leases } = await client.lease.list(callOptions(this.#keeping))
    checkCluster(this.#keeping, header)
    this.#pollsToSkip = Math.floor(leases.length / LISTED_PER_POLL)
    const granted = leases.map(({ ID }) => ID).filter((id) => !saved.delete(id))
    // A member that lags lists too few. The leader knows.
    for (const { id } of await this.#request([...saved])) saved.delete(id)
    // A snapshot that is still to come has the leases.
    return { granted: writer.isComplete ? granted : [], endedLeases: [...saved] }
  }

  /** Returns those of the leases that exist. */
  async #request(ids: readonly bigint[]): Promise<PolledLease[]> {
    const { client } = this.#keeping
    const leases: PolledLease[] = []
    const waiting = ids.values()
    const work = async (): Promise<void> => {
      for (const id of waiting) {
        const { header, grantedTTL: ttl } = await client.lease.timeToLive(
          { ID: id },
          callOptions(this.#keeping),
        )
        checkCluster(this.#keeping, header)
        if (ttl > 0n) leases.push({ id, ttl })
      }
    }
    await Promise.all(Array.from({ length: Math.min(ids.length, CONCURRENT_REQUESTS) }, work))
    return leases
  }
}
