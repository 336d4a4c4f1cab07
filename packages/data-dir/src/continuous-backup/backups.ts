/**
 * Reads a folder of backups. Its files are named after the time and the newest revision at which they were complete (`.db`, a
 * snapshot) or began (`.changes`):
 *
 *     20261220T041500.250Z-1200.db
 *     20261220T041500.250Z-1200.changes     what has changed since revision 1200
 *     history-until-20261219T220000.000Z/   the same for the cluster before it was restored
 */
import { systemDisk } from '@etcd-ts/platform'
import { type BackupStore, SETTING_ASIDE } from './backup-store.ts'
import { type ChangeRecord, clusterOf, recordsOf } from './change-file.ts'

const EARLIER_HISTORY = 'history-until-'
/** Older names have whole seconds. */
const NAME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d(?:\.\d{3})?)Z-(\d+)\.(db|changes)$/

/** The longest time from the end of one file to the beginning of the next one while changes are followed. */
const PAUSE_MS_MAX = 5000

export interface BackupFile {
  readonly name: string
  /** When it was complete or began. */
  readonly timeMs: number
  readonly revision: number
}

/** What to go back to: the newest state without either. */
export interface RestoreTarget {
  readonly revision?: number | undefined
  readonly timeMs?: number | undefined
}

/** A state that can be restored. */
export interface RestorePoint {
  readonly revision: number
  /** Until then the cluster had this state. */
  readonly timeMs: number
  /** The snapshot before it. */
  readonly snapshot: BackupFile
  /** Whether changes have to be added to the snapshot. */
  readonly hasChanges: boolean
  /** Records that arrived after this time are not part of it. */
  readonly untilMs: number
}

/** A cluster, and a revision of it. */
export interface Position {
  readonly clusterId: bigint
  readonly revision: number
}

/** The name of a file that is complete, or begins, at a time and a revision. */
export function backupName(kind: 'db' | 'changes', timeMs: number, revision: number): string {
  return `${timeInName(timeMs)}-${revision}.${kind}`
}

function timeInName(timeMs: number): string {
  return timeText(timeMs).replace(/[-:]/g, '')
}

/** The backups of a cluster. */
export class Backups {
  readonly store: BackupStore
  /** Oldest first, like the changes. */
  readonly snapshots: BackupFile[] = []
  readonly changes: BackupFile[] = []
  /** Whether `setAside` was interrupted. The files that are left belong to the earlier history. */
  readonly isSettingAside: boolean
  /** The names of the histories that were set aside, oldest first. */
  readonly #earlier: string[]

  private constructor(store: BackupStore, names: readonly string[]) {
    this.store = store
    this.isSettingAside = names.includes(SETTING_ASIDE)
    this.#earlier = names.filter((name) => name.startsWith(EARLIER_HISTORY)).sort()
    for (const name of names.toSorted()) {
      const [, year, month, day, hour, minute, second, revision, kind] = NAME.exec(name) ?? []
      if (kind === undefined) continue
      const timeMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`)
      const list = kind === 'db' ? this.snapshots : this.changes
      list.push({ name, timeMs, revision: Number(revision) })
    }
  }

  static async open(store: BackupStore): Promise<Backups> {
    return new Backups(store, await store.list())
  }

  /**
   * Finds the state to restore.
   *
   * @throws Error if the backups do not have it
   */
  async find(target: RestoreTarget = {}): Promise<RestorePoint> {
    const { revision: wanted = Infinity, timeMs: untilMs = Infinity } = target
    const [first] = this.snapshots
    if (first === undefined) throw this.#missing(`${this.store.place} has no complete backup`)
    const snapshot = this.snapshots.findLast((file) => file.revision <= wanted && file.timeMs <= untilMs)
    if (snapshot === undefined) {
      throw this.#missing(`the backups begin at revision ${first.revision}, ${timeText(first.timeMs)}`)
    }
    let { revision, timeMs } = snapshot
    let hasChanges = false
    for await (const record of this.recordsAfter(snapshot.revision)) {
      if (revision === wanted && record.revision > wanted) break
      if (record.timeMs > untilMs) {
        // Changes of the time in which nobody followed them have come later, and nobody knows when they were made.
        const isKnown = record.begins !== true || record.timeMs - timeMs < PAUSE_MS_MAX
        if (isKnown) timeMs = untilMs
        break
      }
      revision = Math.min(record.revision, wanted)
      timeMs = Math.max(timeMs, record.timeMs)
      hasChanges ||= revision > snapshot.revision || record.rows.some(({ bucket }) => bucket !== 'key')
    }
    if ((target.revision !== undefined && revision < wanted) || timeMs < (target.timeMs ?? 0)) {
      throw this.#missing(`the backups do not tell what came after revision ${revision}, ${timeText(timeMs)}`)
    }
    return { revision, timeMs, snapshot, hasChanges, untilMs }
  }

  #missing(text: string): Error {
    if (this.#earlier.length === 0) return new Error(text)
    const places = this.#earlier.map((name) => `${this.store.place}/${name}`).join(', ')
    return new Error(`${text}; backups from before the cluster was restored are in ${places}`)
  }

  /** Returns where the changes end, whether or not a snapshot leads there; undefined if there are none. */
  async lastChange(): Promise<Position | undefined> {
    for (const { name, revision: begin } of this.changes.toReversed()) {
      const file = systemDisk.open(await this.store.fetch(name), 'read')
      try {
        const clusterId = clusterOf(file)
        if (clusterId === undefined) continue
        let revision = begin
        for (const record of recordsOf(file)) revision = record.revision
        return { clusterId, revision }
      } finally {
        file.close()
      }
    }
    return undefined
  }

  /**
   * Moves all backups to a place of their own, so that those of another history can follow. Nobody may be writing.
   *
   * @returns that place
   */
  async setAside(): Promise<string> {
    const target = EARLIER_HISTORY + timeInName(Date.now())
    // Oldest first and snapshots first: whatever is left at any time can be restored, or is no backup.
    const names = [...this.snapshots.splice(0), ...this.changes.splice(0)].map(({ name }) => name)
    await this.store.setAside(names, target)
    this.#earlier.push(target)
    return `${this.store.place}/${target}`
  }

  /** The records that reach a revision or a later one, until there is a gap. Each file begins with one that has no rows. */
  async *recordsAfter(revision: number): AsyncGenerator<ChangeRecord & { readonly begins?: true }> {
    let reached = revision
    for (const [i, { name, timeMs, revision: begin }] of this.changes.entries()) {
      const next = this.changes[i + 1]
      if (next !== undefined && next.revision < reached) continue
      if (begin > reached) return
      const path = await this.store.fetch(name)
      // Whoever writes the backups may have removed it just now.
      if (!systemDisk.exists(path)) continue
      yield { timeMs, revision: reached, rows: [], begins: true }
      const file = systemDisk.open(path, 'read')
      try {
        for (const record of recordsOf(file)) {
          if (record.revision < reached) continue
          reached = record.revision
          yield record
        }
      } finally {
        file.close()
      }
    }
  }
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString()
}
