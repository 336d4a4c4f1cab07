/**
 * Reads a continuous backup. Each file is named after the time and revision at which it was completed (`.db`, a snapshot) or
 * started (`.changes`):
 *
 *     20261220T041500.250Z-1200.db
 *     20261220T041500.250Z-1200.changes     the changes after revision 1200
 *     history-until-20261219T220000.000Z/   the backups from before the cluster was restored
 */
import { systemDisk } from '@etcd-ts/platform'
import { type BackupStore, SETTING_ASIDE } from './backup-store.ts'
import { type ChangeRecord, clusterOf, recordsOf } from './change-file.ts'

const EARLIER_HISTORY = 'history-until-'
/** Older versions wrote whole seconds. */
const NAME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d(?:\.\d{3})?)Z-(\d+)\.(db|changes)$/

/** The longest gap between two change files during which the backup is assumed to have kept running. */
const PAUSE_MS_MAX = 5000

export interface BackupFile {
  readonly name: string
  /** When the snapshot was complete, or the change file was started. */
  readonly timeMs: number
  readonly revision: number
}

/** The point to restore. With neither field, it is the latest state. */
export interface RestoreTarget {
  readonly revision?: number | undefined
  readonly timeMs?: number | undefined
}

export interface RestorePoint {
  readonly revision: number
  /** The cluster had this state until this time. */
  readonly timeMs: number
  /** The latest snapshot at or before it. */
  readonly snapshot: BackupFile
  /** Whether changes must be replayed on top of the snapshot. */
  readonly hasChanges: boolean
  /** Records that arrived after this time are excluded. */
  readonly untilMs: number
}

export interface Position {
  readonly clusterId: bigint
  readonly revision: number
}

export function backupName(kind: 'db' | 'changes', timeMs: number, revision: number): string {
  return `${timeInName(timeMs)}-${revision}.${kind}`
}

function timeInName(timeMs: number): string {
  return timeText(timeMs).replace(/[-:]/g, '')
}

export class Backups {
  readonly store: BackupStore
  /** Oldest first, as are `changes`. */
  readonly snapshots: BackupFile[] = []
  readonly changes: BackupFile[] = []
  /** Whether `setAside` was interrupted. The remaining files then belong to the earlier history. */
  readonly isSettingAside: boolean
  /** The names of the archived histories, oldest first. */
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
   * Resolves a target to a restore point.
   *
   * @throws Error if the backups do not cover it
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
        // Changes made while the backup was not running were fetched later, so their times are unknown.
        const isKnown = record.begins !== true || record.timeMs - timeMs < PAUSE_MS_MAX
        if (isKnown) timeMs = untilMs
        break
      }
      revision = Math.min(record.revision, wanted)
      timeMs = Math.max(timeMs, record.timeMs)
      hasChanges ||= revision > snapshot.revision || record.rows.some(({ bucket }) => bucket !== 'key')
    }
    if ((target.revision !== undefined && revision < wanted) || timeMs < (target.timeMs ?? 0)) {
      throw this.#missing(
        `the backups do not cover the changes after revision ${revision}, ${timeText(timeMs)}`,
      )
    }
    return { revision, timeMs, snapshot, hasChanges, untilMs }
  }

  #missing(text: string): Error {
    if (this.#earlier.length === 0) return new Error(text)
    const places = this.#earlier.map((name) => `${this.store.place}/${name}`).join(', ')
    return new Error(`${text}; backups from before the cluster was restored are in ${places}`)
  }

  /** Returns the position of the last saved change, even if it cannot be restored; undefined if there is none. */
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
   * Archives all backups, so that those of another history can follow. No writer may be open.
   *
   * @returns the location of the archive
   */
  async setAside(): Promise<string> {
    const target = EARLIER_HISTORY + timeInName(Date.now())
    // Snapshots first, oldest first, so that after an interruption the remainder is either restorable or has no
    // snapshot.
    const names = [...this.snapshots.splice(0), ...this.changes.splice(0)].map(({ name }) => name)
    await this.store.setAside(names, target)
    this.#earlier.push(target)
    return `${this.store.place}/${target}`
  }

  /**
   * Yields the records at or after `revision`, up to the first gap. A synthetic record without rows marks the start
   * of each file.
   */
  async *recordsAfter(revision: number): AsyncGenerator<ChangeRecord & { readonly begins?: true }> {
    let reached = revision
    for (const [i, { name, timeMs, revision: begin }] of this.changes.entries()) {
      const next = this.changes[i + 1]
      if (next !== undefined && next.revision < reached) continue
      if (begin > reached) return
      const path = await this.store.fetch(name)
      // A running backup may have just removed it.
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
