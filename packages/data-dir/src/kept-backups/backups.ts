/**
 * Reads a folder of backups. Its files are named after the time and the newest revision at which they were complete (`.db`, a
 * snapshot) or began (`.changes`):
 *
 *     20261220T041500.250Z-1200.db
 *     20261220T041500.250Z-1200.changes     what has changed since revision 1200
 */
import { mvccpb } from '@etcd-ts/api'
import { isDeletion, revisionOf } from '@etcd-ts/mvcc'
import { systemDisk } from '@etcd-ts/platform'
import type { BackupStore } from './backup-store.ts'
import { type ChangeRecord, type ChangeRow, clusterOf, recordsOf } from './change-file.ts'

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
}

/** Where the changes end. */
export interface LastChange {
  readonly clusterId: bigint
  readonly revision: number
  /** The key that was changed last, if any was. */
  readonly key: Uint8Array | undefined
  /** That key with its value, as a member answers; undefined if it was deleted. */
  readonly pair: Uint8Array | undefined
}

/** The name of a file that is complete, or begins, at a time and a revision. */
export function backupName(kind: 'db' | 'changes', timeMs: number, revision: number): string {
  return `${new Date(timeMs).toISOString().replace(/[-:]/g, '')}-${revision}.${kind}`
}

/** The backups of a cluster. */
export class Backups {
  readonly store: BackupStore
  /** Oldest first, like the changes. */
  readonly snapshots: BackupFile[] = []
  readonly changes: BackupFile[] = []

  private constructor(store: BackupStore, names: readonly string[]) {
    this.store = store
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
    if (first === undefined) throw new Error(`${this.store.place} has no complete backup`)
    const snapshot = this.snapshots.findLast((file) => file.revision <= wanted && file.timeMs <= untilMs)
    if (snapshot === undefined) {
      throw new Error(`the backups begin at revision ${first.revision}, ${timeText(first.timeMs)}`)
    }
    let { revision, timeMs } = snapshot
    for await (const record of this.#recordsAfter(snapshot.revision)) {
      if (revision === wanted) break
      if (record.timeMs > untilMs) {
        // Changes of the time in which nobody followed them have come later, and nobody knows when they were made.
        const isKnown = record.begins !== true || record.timeMs - timeMs < PAUSE_MS_MAX
        if (isKnown) timeMs = untilMs
        break
      }
      revision = Math.min(record.revision, wanted)
      timeMs = Math.max(timeMs, record.timeMs)
    }
    if ((target.revision !== undefined && revision < wanted) || timeMs < (target.timeMs ?? 0)) {
      throw new Error(`the backups do not tell what came after revision ${revision}, ${timeText(timeMs)}`)
    }
    return { revision, timeMs, snapshot, hasChanges: revision > snapshot.revision }
  }

  /** The rows that the changes after revision `from` have added, up to revision `to`. Some of those before may be among them. */
  async *rowsBetween(from: number, to: number): AsyncGenerator<readonly ChangeRow[]> {
    for await (const { revision, rows } of this.#recordsAfter(from)) {
      yield revision <= to
        ? rows
        : rows.filter(({ bucket, key }) => bucket !== 'key' || revisionOf(key) <= to)
      if (revision >= to) return
    }
  }

  /** Returns where the changes end; undefined if there are none. */
  async lastChange(): Promise<LastChange | undefined> {
    let last: LastChange | undefined
    for (const { name, revision: begin } of this.changes.toReversed()) {
      const file = systemDisk.open(await this.store.fetch(name), 'read')
      try {
        const clusterId = clusterOf(file)
        if (clusterId === undefined) continue
        let revision = begin
        let row: ChangeRow | undefined
        for (const record of recordsOf(file)) {
          revision = record.revision
          row = record.rows.findLast(({ bucket }) => bucket === 'key') ?? row
        }
        const key = row && mvccpb.KeyValue.decode(row.value).key
        const pair = row === undefined || isDeletion(row.key) ? undefined : row.value
        last = { clusterId, revision: last?.revision ?? revision, key, pair }
      } finally {
        file.close()
      }
      if (last.key !== undefined) break
    }
    return last
  }

  /** The records after a revision, until there is a gap. Each file begins with one that has no rows. */
  async *#recordsAfter(revision: number): AsyncGenerator<ChangeRecord & { readonly begins?: true }> {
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
