import type { mvccpb } from '@etcd-ts/api'
import type { PolledLease, PolledState } from '@etcd-ts/data-dir'
import { type Keeping, callOptions } from './keeping.ts'
import { checkCluster } from './one-cluster.ts'

/** For the lookups that changes wait for. A busy etcd responds only after it has applied its backlog. */
const CONCURRENT_REQUESTS_FOR_CHANGES = 1024
const CONCURRENT_REQUESTS = 256
/** With more leases than this, some polls skip the listing, to average about this many ids per poll. */
const LISTED_PER_POLL = 5_000

/** Tracks a cluster's leases. A watch reports neither grants nor revocations, and only the id of a key's lease. */
export class LeasePoll {
  readonly #keeping: Keeping
  /** The live leases of changed keys whose TTL has been fetched during this watch stream. */
  readonly #requested = new Set<bigint>()
  /** The leases of keys changed since the last poll. An id may have been granted again with a different TTL. */
  readonly #used = new Set<bigint>()
  /** The `#used` leases of earlier polls whose results are not saved yet. */
  readonly #polled = new Set<bigint>()
  /** While the cluster is unresponsive, events already received are saved without waiting for their leases. */
  #isFailing = false
  #pollsToSkip = 0
  /** The leases of those events. */
  readonly #skipped = new Set<bigint>()
  #hasSaved = false

  constructor(keeping: Keeping) {
    this.#keeping = keeping
  }

  /** Whether keys may have been saved without their leases, on this watch stream or the previous one. */
  get lacksLeases(): boolean {
    return !this.#hasSaved || this.#skipped.size > 0
  }

  /** Fetches the leases that `events` mention for the first time, omitting those that no longer exist. Never throws. */
  async newOnes(events: readonly mvccpb.Event[]): Promise<PolledLease[]> {
    const ids = new Set<bigint>()
    for (const { kv } of events) {
      const id = kv?.lease ?? 0n
      if (id !== 0n) (this.#requested.has(id) ? this.#used : ids).add(id)
    }
    if (this.#isFailing) return this.#skip(ids)
    try {
      const leases = await this.#request([...ids], CONCURRENT_REQUESTS_FOR_CHANGES)
      for (const { id } of leases) this.#requested.add(id)
      return leases
    } catch {
      // The next poll retries the request and reports any failure.
      this.#isFailing = true
      return this.#skip(ids)
    }
  }

  #skip(ids: ReadonlySet<bigint>): [] {
    for (const id of ids) {
      this.#used.add(id)
      this.#skipped.add(id)
    }
    return []
  }

  /**
   * Returns the differences between the cluster's leases and the saved ones. @throws ApiError, RpcError,
   * OtherClusterError
   */
  async poll(): Promise<Pick<PolledState, 'leases' | 'endedLeases'>> {
    for (const id of this.#used) this.#polled.add(id)
    this.#used.clear()
    const { granted, endedLeases } = await this.#list()
    for (const id of endedLeases) this.#requested.delete(id)
    const leases = await this.#request([...new Set([...this.#polled, ...granted])])
    this.#isFailing = false
    return { leases, endedLeases }
  }

  saved(): void {
    for (const id of this.#polled) this.#skipped.delete(id)
    this.#polled.clear()
    this.#hasSaved = true
  }

  async #list(): Promise<{ granted: bigint[]; endedLeases: bigint[] }> {
    const { client, writer } = this.#keeping
    if (this.#pollsToSkip-- > 0) return { granted: [], endedLeases: [] }
    // Copy first: leases saved during the request may be newer than its response.
    const saved = new Set(writer.leases)
    const { header, leases } = await client.lease.list(callOptions(this.#keeping))
    checkCluster(this.#keeping, header)
    this.#pollsToSkip = Math.floor(leases.length / LISTED_PER_POLL)
    const granted = leases.map(({ ID }) => ID).filter((id) => !saved.delete(id))
    // A lagging member may omit leases, so confirm each missing one with the leader.
    for (const { id } of await this.#request([...saved])) saved.delete(id)
    // If a snapshot is still to come, it will include the leases.
    const unsaved = writer.isComplete ? granted.filter((id) => !writer.leases.has(id)) : []
    return { granted: unsaved, endedLeases: [...saved] }
  }

  /** Fetches the TTLs of those leases that exist. */
  async #request(ids: readonly bigint[], concurrency = CONCURRENT_REQUESTS): Promise<PolledLease[]> {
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
    await Promise.all(Array.from({ length: Math.min(ids.length, concurrency) }, work))
    return leases
  }
}
