import type { etcdts } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'

const GENERATION_SIZE = 10_000

interface Holder {
  client: etcdts.ClientIdentity
  seenMs: number
}

/** The clients that last granted or renewed leases through this member, for the 10,000 to 20,000 most recent leases. */
export class LeaseHolders {
  readonly #clock: Clock
  #newer = new Map<bigint, Holder>()
  #older = new Map<bigint, Holder>()
  /** Precise enough, and saves each renewal a look at the clock. */
  #secondStartMs: number

  constructor(clock: Clock) {
    this.#clock = clock
    this.#secondStartMs = clock.monotonicMs()
  }

  set(leaseId: bigint, client: etcdts.ClientIdentity): void {
    const holder = this.#newer.get(leaseId)
    if (holder !== undefined) {
      holder.client = client
      holder.seenMs = this.#secondStartMs
      return
    }
    if (this.#newer.size === GENERATION_SIZE) [this.#older, this.#newer] = [this.#newer, new Map()]
    this.#newer.set(leaseId, { client, seenMs: this.#secondStartMs })
  }

  nextSecond(): void {
    this.#secondStartMs = this.#clock.monotonicMs()
  }

  /** Includes leases that no longer exist. */
  *all(): Iterable<{ readonly leaseId: bigint; readonly client: etcdts.ClientIdentity }> {
    const [newer, older] = [this.#newer, this.#older]
    for (const [leaseId, { client }] of newer) yield { leaseId, client }
    for (const [leaseId, { client }] of older) if (!newer.has(leaseId)) yield { leaseId, client }
  }

  /** Leaves out the leases whose holders are unknown. */
  list(leaseIds: readonly bigint[]): etcdts.LeaseHolder[] {
    const nowMs = this.#clock.monotonicMs()
    return leaseIds.flatMap((ID) => {
      const holder = this.#newer.get(ID) ?? this.#older.get(ID)
      return holder === undefined
        ? []
        : { ID, client: holder.client, ageMs: Math.round(nowMs - holder.seenMs) }
    })
  }
}
