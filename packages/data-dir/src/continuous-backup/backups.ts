/**
 * Reads a continuous backup. Each file is named after the time and revision at which it was completed (`.db`, a snapshot) or
 * started (`.changes`):
 *
 *     20261220T041500.250Z-1200.db
 *     20261220T041500.250Z-1200.changes     the changes after revision 1200
 *     20261220T041500.250Z-1200.newest      empty; marks the newest change file, whose loss would otherwise go unnoticed
 *     history-until-20261219T220000.000Z/   the backups from before the cluster was restored
 */
import { stat } from 'node:fs/promises'
import { errorCode, systemDisk } from '@etcd-ts/platform'
import { snapshotRevision } from '../database/streamed-rows.ts'
import { checkDigest } from '../snapshot/check-digest.ts'
import { type BackupStore, SETTING_ASIDE } from './backup-store.ts'
import { ChangeChain, type LocalFile } from './change-chain.ts'
import { ChangeReader } from './change-file.ts'
import { type BackupFile, type RestorePoint, type RestoreTarget, rollForward } from './restore-point.ts'

const EARLIER_HISTORY = 'history-until-'
/** Older versions wrote whole seconds. */
const NAME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d(?:\.\d{3})?)Z-(\d+)\.(db|changes|newest)$/

export interface Position {
  readonly clusterId: bigint
  readonly revision: number
}

export function backupName(kind: 'db' | 'changes' | 'newest', timeMs: number, revision: number): string {
  return `${timeInName(timeMs)}-${revision}.${kind}`
}

function timeInName(timeMs: number): string {
  return timeText(timeMs).replace(/[-:]/g, '')
}

/** Not by name, where a whole second would come after its fractions, and revision 10 before 9. */
function byAge(a: BackupFile, b: BackupFile): number {
  return a.timeMs - b.timeMs || a.revision - b.revision
}

export class Backups {
  readonly store: BackupStore
  /** Oldest first, as are `changes`. */
  readonly snapshots: BackupFile[] = []
  readonly changes: BackupFile[] = []
  /** Whether `setAside` was interrupted. The remaining files then belong to the earlier history. */
  readonly isSettingAside: boolean
  /** Oldest first. Only the last one counts. */
  readonly #marks: BackupFile[] = []
  readonly #skipHashCheck: boolean
  /** The names of the archived histories, oldest first. */
  readonly #earlier: string[]
  /** By name, for the snapshots that have been verified. */
  readonly #isIntact = new Map<string, boolean>()

  private constructor(store: BackupStore, names: readonly string[], skipHashCheck: boolean) {
    this.store = store
    this.#skipHashCheck = skipHashCheck
    this.isSettingAside = names.includes(SETTING_ASIDE)
    this.#earlier = names.filter((name) => name.startsWith(EARLIER_HISTORY)).sort()
    for (const name of names) {
      const [, year, month, day, hour, minute, second, revision, kind] = NAME.exec(name) ?? []
      if (kind === undefined) continue
      const timeMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`)
      const list = kind === 'db' ? this.snapshots : kind === 'changes' ? this.changes : this.#marks
      list.push({ name, timeMs, revision: Number(revision) })
    }
    for (const list of [this.snapshots, this.changes, this.#marks]) list.sort(byAge)
  }

  /** @param options `skipHashCheck` accepts snapshots that do not match their checksums. Default: false */
  static async open(store: BackupStore, { skipHashCheck = false } = {}): Promise<Backups> {
    return new Backups(store, await store.list(), skipHashCheck)
  }

  /** The names of the snapshots that have been found corrupt so far. */
  get corruptSnapshots(): string[] {
    return [...this.#isIntact].filter(([, isIntact]) => !isIntact).map(([name]) => name)
  }

  /**
   * Returns whether a snapshot matches its checksum and has the revision in its name.
   *
   * @throws a file system error, which says nothing about the snapshot
   */
  async verify({ name, revision }: BackupFile): Promise<boolean> {
    const path = await this.store.fetch(name)
    let isIntact = false
    try {
      if (!this.#skipHashCheck) await checkDigest(path)
      isIntact = (await snapshotRevision(path)) === revision
    } catch (error) {
      if (errorCode(error) !== undefined) throw error
    }
    this.#isIntact.set(name, isIntact)
    return isIntact
  }

  async #verifyOnce(snapshot: BackupFile): Promise<boolean> {
    return this.#isIntact.get(snapshot.name) ?? (await this.verify(snapshot))
  }

  /**
   * Resolves a target to a restore point.
   *
   * @throws Error if the backups cannot restore exactly that target; a file system error
   */
  async find(target: RestoreTarget = {}): Promise<RestorePoint> {
    const point = await this.approach(target)
    if (point?.isTarget !== true) throw this.shortfall(point)
    return point
  }

  /**
   * Returns the restore point that is closest to a target without being later; undefined if there is none.
   *
   * @throws a file system error
   */
  async approach(target: RestoreTarget = {}): Promise<RestorePoint | undefined> {
    const { revision = Infinity, timeMs = Infinity } = target
    // Older versions saved the snapshots of lagging members, so the newest one need not have the highest revision.
    for (const snapshot of this.snapshots.toSorted((a, b) => a.revision - b.revision).reverse()) {
      if (snapshot.revision > revision || snapshot.timeMs > timeMs || !(await this.#verifyOnce(snapshot)))
        continue
      return rollForward(snapshot, await this.changesAfter(snapshot.revision), target)
    }
    return undefined
  }

  /** Returns the end of each range of restorable revisions, oldest first. Its `snapshot` is where the range begins. */
  async ranges(): Promise<RestorePoint[]> {
    const ends: RestorePoint[] = []
    for (const snapshot of this.snapshots) {
      if (snapshot.revision <= (ends.at(-1)?.revision ?? 0) || !(await this.#verifyOnce(snapshot))) continue
      ends.push(rollForward(snapshot, await this.changesAfter(snapshot.revision), {}))
    }
    return ends
  }

  /** Explains why `approach` got no further than `point`. */
  shortfall(point: RestorePoint | undefined): Error {
    const faults = point?.faults.filter(({ isCorrupt }) => isCorrupt) ?? []
    const corruption = [
      ...this.corruptSnapshots.map((name) => `; ${this.store.place}/${name} is corrupt`),
      ...faults.map(
        ({ path, offset }) =>
          `; ${path} is ${offset === undefined ? 'missing' : `corrupt at offset ${offset}`}`,
      ),
    ].join('')
    if (point !== undefined) {
      const { revision, timeMs } = point
      const text = `the backups do not cover the changes after revision ${revision}, ${timeText(timeMs)}`
      const cause = point.untilMs === Infinity ? '' : ', or do not show when they were made'
      const flag = point.hasLaterV2 ? `--time=${new Date(timeMs).toISOString()}` : `--rev=${revision}`
      return this.#missing(`${text}${cause}${corruption}; ${flag} restores the state before them`)
    }
    const first = this.snapshots.find(({ name }) => this.#isIntact.get(name) !== false)
    if (first === undefined) return this.#missing(`${this.store.place} has no complete backup${corruption}`)
    return this.#missing(
      `the backups begin at revision ${first.revision}, ${timeText(first.timeMs)}${corruption}`,
    )
  }

  #missing(text: string): Error {
    if (this.#earlier.length === 0) return new Error(text)
    const places = this.#earlier.map((name) => `${this.store.place}/${name}`).join(', ')
    return new Error(`${text}; backups from before the cluster was restored are in ${places}`)
  }

  /** Returns the position of the last saved change, even if it cannot be restored; undefined if there is none. */
  async lastChange(): Promise<Position | undefined> {
    let revision = this.changes.at(-1)?.revision ?? 0
    for (const { name } of this.changes.toReversed()) {
      const file = systemDisk.open(await this.store.fetch(name), 'read')
      try {
        const reader = new ChangeReader(file)
        for (const record of reader.records()) {
          if ('revision' in record) revision = Math.max(revision, record.revision)
        }
        if (reader.clusterId !== undefined) return { clusterId: reader.clusterId, revision }
      } finally {
        file.close()
      }
    }
    return undefined
  }

  /**
   * Archives all backups, so that those of another history can follow. No writer may be open. A failed call can be retried.
   *
   * @returns the location of the archive
   */
  async setAside(): Promise<string> {
    const target = EARLIER_HISTORY + timeInName(Date.now())
    // Snapshots first, oldest first, so that after an interruption the remainder is either restorable or has no
    // snapshot.
    const names = [...this.snapshots, ...this.changes, ...this.#marks].map(({ name }) => name)
    const present = new Set(await this.store.list())
    await this.store.setAside(
      names.filter((name) => present.has(name)),
      target,
    )
    this.snapshots.length = this.changes.length = this.#marks.length = 0
    this.#isIntact.clear()
    this.#earlier.push(target)
    return `${this.store.place}/${target}`
  }

  /** When a snapshot was saved. After a clock that was ahead, names stay in the future, to keep their order. */
  async savedMs({ name, timeMs }: BackupFile): Promise<number> {
    if (timeMs <= Date.now()) return timeMs
    // A snapshot that has been deleted must not stop the next ones.
    const stats = await stat(await this.store.fetch(name)).catch(() => undefined)
    return stats?.mtimeMs ?? timeMs
  }

  /**
   * Removes the files that are not needed for point-in-time recovery within the last `keepMs`. Calls must not overlap.
   *
   * @param countMin how many snapshots are taken in `keepMs`. They stay even if a clock that is ahead says otherwise
   */
  async thin(keepMs: number, countMin = 0): Promise<void> {
    const { store, snapshots, changes } = this
    const limitMs = Date.now() - keepMs
    let first = snapshots.length - 1 - countMin
    while (first >= 0 && (await this.savedMs(snapshots[first]!)) > limitMs) first--
    // A snapshot replaces the ones before it only if it is still intact.
    while (first > 0 && !(await this.verify(snapshots[first]!).catch(() => false))) first--
    const { revision = 0, timeMs = 0 } = snapshots[first] ?? {}
    // The file that was open during its download may have later v2 changes at the same revision.
    const firstChanges = changes.findLastIndex((file) => file.revision <= revision && file.timeMs < timeMs)
    const old = [...snapshots.splice(0, Math.max(first, 0)), ...changes.splice(0, Math.max(firstChanges, 0))]
    for (const { name } of old) await store.remove(name)
  }

  /** Marks a change file, which must be durable, as the newest. @throws a file system error */
  async mark({ timeMs, revision }: BackupFile): Promise<void> {
    const name = backupName('newest', timeMs, revision)
    if (this.#marks.at(-1)?.name === name) return
    this.store.create(name).close()
    const earlier = this.#marks.splice(0, Infinity, { name, timeMs, revision })
    for (const mark of earlier) await this.store.remove(mark.name)
  }

  /** Fetches the change files that may have records at or after `revision`. */
  async changesAfter(revision: number): Promise<ChangeChain> {
    const first = this.changes.findLastIndex((file) => file.revision < revision)
    const needed = this.changes.slice(Math.max(first, 0))
    const mark = this.#marks.at(-1)
    const marked = mark && { ...mark, name: mark.name.replace(/newest$/, 'changes') }
    // The mark is out of date if a later file has not been synced yet, or was written by an older version.
    if (marked !== undefined && needed.every((file) => byAge(file, marked) < 0)) needed.push(marked)
    const files: LocalFile[] = []
    for (const file of needed) {
      const isMarked = file === needed.at(-1) && file.name === marked?.name
      const followsMark =
        marked !== undefined && files.length > 0 && needed[files.length - 1]!.name === marked.name
      files.push({ ...file, path: await this.store.fetch(file.name), isMarked, followsMark })
    }
    return new ChangeChain(files, revision)
  }
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString()
}
