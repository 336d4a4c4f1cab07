import type { KeyValue } from '../model/kv-types.ts'

/** One transaction of a client, which puts some keys and may delete others. */
export interface LedgerWrite {
  readonly puts: readonly string[]
  readonly deletes: readonly string[]
  /** The value of every key that it puts. Unique to this write. */
  readonly value: string
}

type Fate = 'pending' | 'unknown' | 'absent' | { readonly revision: number }

interface Entry extends LedgerWrite {
  fate: Fate
}

/**
 * Records writes and their outcomes. After a crash, it checks that every acknowledged write survived, that no write
 * was applied partially, and that no revision was assigned twice.
 *
 * Each key is put by one write and deleted by at most one, so a store's contents identify the writes that it applied.
 */
export class WriteLedger {
  readonly #entries: Entry[] = []
  #unsettled: Entry[] = []
  readonly #putBy = new Map<string, Entry>()
  readonly #deletedBy = new Map<string, Entry>()
  readonly #byRevision = new Map<number, Entry>()
  /** The highest revision in any response. */
  revision = 0

  /** Records a write that is about to be sent. */
  begin(write: LedgerWrite): LedgerWrite {
    const entry: Entry = { ...write, fate: 'pending' }
    this.#entries.push(entry)
    this.#unsettled.push(entry)
    for (const key of write.puts) this.#claim(this.#putBy, key, entry)
    for (const key of write.deletes) this.#claim(this.#deletedBy, key, entry)
    return entry
  }

  /** Records the acknowledgement of a write. @throws if its revision is not new */
  acknowledged(write: LedgerWrite, revision: number): void {
    const entry = write as Entry
    const other = this.#byRevision.get(revision)
    if (other !== undefined && other !== entry) {
      throw new Error(`revision ${revision} was given to ${other.value} and to ${entry.value}`)
    }
    this.#byRevision.set(revision, entry)
    entry.fate = { revision }
    this.revision = Math.max(this.revision, revision)
  }

  /** Records that a write got no response, so that its outcome is unknown. */
  unanswered(write: LedgerWrite): void {
    ;(write as Entry).fate = 'unknown'
  }

  get counts(): { acknowledged: number; unanswered: number; lost: number } {
    const counts = { acknowledged: 0, unanswered: 0, lost: 0 }
    for (const { fate } of this.#entries) {
      if (typeof fate === 'object') counts.acknowledged += 1
      else if (fate === 'absent') counts.lost += 1
      else counts.unanswered += 1
    }
    return counts
  }

  /**
   * Compares all live key-value pairs of a restarted, idle store with the ledger. This permanently resolves the
   * outcomes of unacknowledged writes.
   *
   * @throws an error that names the first missing, partial or unknown write
   */
  check(kvs: readonly KeyValue[], revision: number): void {
    if (revision < this.revision)
      throw new Error(`the store went back from revision ${this.revision} to ${revision}`)
    this.revision = revision
    const stored = new Map(kvs.map((kv) => [kv.key, kv]))
    for (const kv of kvs) {
      const entry = this.#putBy.get(kv.key)
      if (entry === undefined || entry.value !== kv.value)
        throw new Error(`nobody wrote ${kv.value} to ${kv.key}`)
    }
    for (const entry of this.#unsettled) {
      if (typeof entry.fate !== 'object') this.#settle(entry, stored)
    }
    this.#unsettled = []
    for (const entry of this.#entries) this.#checkEntry(entry, stored)
  }

  /** Infers whether an unacknowledged write took effect from the keys that it puts or deletes. */
  #settle(entry: Entry, stored: ReadonlyMap<string, KeyValue>): void {
    const found = entry.puts.map((key) => stored.get(key)).find((kv) => kv !== undefined)
    if (found === undefined) entry.fate = 'absent'
    else this.acknowledged(entry, found.modRevision)
  }

  #checkEntry(entry: Entry, stored: ReadonlyMap<string, KeyValue>): void {
    const happened = typeof entry.fate === 'object'
    for (const key of entry.puts) {
      const remover = this.#deletedBy.get(key)
      const expected = happened && typeof remover?.fate !== 'object'
      const kv = stored.get(key)
      if (expected && kv === undefined) throw new Error(`${key} of ${describe(entry)} is missing`)
      if (!expected && kv !== undefined) {
        throw new Error(
          `${key} of ${describe(entry)} is there${remover === undefined ? '' : `, not deleted by ${describe(remover)}`}`,
        )
      }
      if (kv !== undefined && kv.version !== 1) throw new Error(`${key} was put ${kv.version} times`)
      if (kv !== undefined && typeof entry.fate === 'object' && kv.modRevision !== entry.fate.revision) {
        throw new Error(`${key} of ${describe(entry)} has revision ${kv.modRevision}`)
      }
    }
  }

  #claim(owners: Map<string, Entry>, key: string, entry: Entry): void {
    if (owners.has(key)) throw new Error(`${key} is written twice`)
    owners.set(key, entry)
  }
}

function describe({ value, fate }: Entry): string {
  return `${value} (${typeof fate === 'object' ? `acknowledged at revision ${fate.revision}` : fate})`
}
