import {
  type MemberStore,
  type StoreWrite,
  type StoredState,
  applyWrite,
  emptyState,
  isBlank,
} from './member-store.ts'
import type { Plant } from './plants.ts'
import type { SimRandom } from './sim-random.ts'

/**
 * An append-only log. A crash keeps a prefix of the unsynced writes, and may tear the last of them between two
 * entries. Like the WAL, it may also lose the commit index that came with the last sync.
 */
export class MemoryStore implements MemberStore {
  readonly #durable: StoredState = emptyState()
  readonly #random: SimRandom
  readonly #plant: Plant | undefined
  #unsynced: StoreWrite[] = []
  #written = 0
  #commitBeforeSync = 0
  synced = 0

  constructor(random: SimRandom, plant: Plant | undefined) {
    this.#random = random
    this.#plant = plant
  }

  get durable(): StoredState {
    return this.#durable
  }

  open(): StoredState {
    return { ...this.#durable, entries: [...this.#durable.entries] }
  }

  write(write: StoreWrite): number {
    this.#unsynced.push(write)
    return ++this.#written
  }

  sync(upTo: number): void {
    this.synced = Math.max(this.synced, upTo)
    if (this.#plant === 'syncSkipped' && this.#random.chance(2)) return
    this.#commitBeforeSync = this.#durable.hardState.commit
    const count = this.#unsynced.length - (this.#written - upTo)
    for (const write of this.#unsynced.splice(0, Math.max(count, 0))) applyWrite(this.#durable, write)
  }

  crash(random: SimRandom): void {
    const kept = random.below(this.#unsynced.length + 1)
    // The founding write is never torn: a driver must make it atomic.
    const torn = isBlank(this.#durable) && kept === 0 ? undefined : this.#unsynced[kept]?.entries
    for (const write of this.#unsynced.slice(0, kept)) applyWrite(this.#durable, write)
    if (torn !== undefined) {
      applyWrite(this.#durable, { entries: torn.slice(0, random.below(torn.length + 1)) })
    }
    const commit = this.#commitBeforeSync
    if (commit > 0 && random.chance(50)) this.#durable.hardState = { ...this.#durable.hardState, commit }
    this.#commitBeforeSync = 0
    this.#unsynced = []
    this.#written = 0
    this.synced = 0
  }
}
