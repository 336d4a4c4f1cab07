import type { mvccpb } from '@etcd-ts/api'
import { inSlices } from '../database/in-slices.ts'
import { type Backups, type Position, backupName } from './backups.ts'
import { type ChangeRow, ChangeWriter } from './change-file.ts'
import { type MemberHash, hashRestored } from './hash-backups.ts'
import { type PolledLease, type PolledState, rowOfLease, rowsOfPoll } from './polled-rows.ts'
import { restoredLeases, rowsOfEvents } from './replay-changes.ts'
import type { BackupFile } from './restore-point.ts'
import { type V2Changes, restoredV2Index, rowsOfV2Changes } from './v2-rows.ts'

interface Awaited {
  readonly revision: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** Appends a running cluster's changes and snapshots to its backups. */
export class BackupWriter {
  readonly #backups: Backups
  readonly #clusterId: bigint
  /** For the next snapshot. The changes after an earlier revision may be missing, or have expired. */
  #snapshotRevisionMin: number
  #revision: number
  #file!: ChangeWriter
  /** Resolves when the previous change file is durable. */
  #retired: Promise<void> = Promise.resolve()
  /** Whether writes must wait for `#retired`. */
  #isRotating = false
  #isSynced = true
  #isComplete = false
  #restorableMs = 0
  #snapshotMs = 0
  /** The time of the last progress record; 0 before the first. */
  #progressMs = 0
  #leases = new Set<bigint>()
  #v2Index = 0
  /** The callers waiting in `reached`; undefined after `stopWaiting`. */
  #awaited: Awaited[] | undefined = []

  private constructor(backups: Backups, { clusterId, revision }: Position) {
    this.#backups = backups
    this.#clusterId = clusterId
    this.#snapshotRevisionMin = revision
    this.#revision = revision
  }

  /**
   * Starts a change file for the revisions after `position`.
   *
   * @param isComplete whether the backups are known to restore the cluster's state at that revision
   */
  static async begin(backups: Backups, position: Position, isComplete: boolean): Promise<BackupWriter> {
    const writer = new BackupWriter(backups, position)
    const point = await backups.approach()
    writer.#restorableMs = point?.timeMs ?? 0
    writer.#snapshotMs = point === undefined ? 0 : await backups.savedMs(point.snapshot)
    if (point !== undefined && isComplete) {
      await writer.#continueFrom(point.snapshot)
      writer.#v2Index = await restoredV2Index(backups, point.snapshot)
    }
    // A process that was killed has left its last changes in the page cache. See `#nextFile`.
    const previous = backups.changes.at(-1)
    if (previous !== undefined) await backups.store.sync(previous.name)
    writer.#beginFile()
    return writer
  }

  async #continueFrom(snapshot: BackupFile): Promise<void> {
    for await (const id of inSlices(await restoredLeases(this.#backups, snapshot))) this.#leases.add(id)
    this.#isComplete = true
  }

  /** The leases that a restore of the latest state would have. */
  get leases(): ReadonlySet<bigint> {
    return this.#leases
  }

  /** The v2 index that the backups have reached; 0 if they have no v2 store. */
  get v2Index(): number {
    return this.#v2Index
  }

  /** All changes through this revision have been written. */
  get revision(): number {
    return this.#revision
  }

  /** Whether a snapshot and the changes after it reach `revision` without a gap. */
  get isComplete(): boolean {
    return this.#isComplete
  }

  /** The recovery point: all changes up to this time can be restored. 0 if there is no snapshot. */
  get restorableMs(): number {
    return this.#restorableMs
  }

  /** The time of the newest intact snapshot; 0 if there is none. */
  get snapshotMs(): number {
    return this.#snapshotMs
  }

  #beginFile(): void {
    const { store, changes } = this.#backups
    const timeMs = timeAfter(changes, Date.now())
    const revision = this.#revision
    const name = backupName('changes', timeMs, revision)
    const file = store.create(name)
    try {
      this.#file = new ChangeWriter(
        file,
        { clusterId: this.#clusterId, timeMs },
        { timeMs: this.#progressMs, revision },
      )
    } catch (error) {
      // Changes continue in the previous file, so a reader must not find this one.
      file.close()
      store.remove(name).catch(() => undefined) // the caller reports the first error
      throw error
    }
    this.#isSynced = false
    changes.push({ name, timeMs, revision })
  }

  /**
   * Appends events, which must be complete revisions in order.
   *
   * @param leases the leases of the changed keys that the backups may not have yet
   * @throws a file system error, after which the call can be retried
   */
  async write(events: readonly mvccpb.Event[], leases: readonly PolledLease[]): Promise<void> {
    if (this.#isRotating) await this.#retired
    const revision = events.at(-1)?.kv?.modRevision ?? 0
    this.#append(revision, {
      *[Symbol.iterator]() {
        yield* leases.map(rowOfLease)
        yield* rowsOfEvents(events)
      },
    })
    for (const { id } of leases) this.#leases.add(id)
    this.#revision = revision
    this.#awaited = this.#awaited?.filter((awaited) => {
      if (awaited.revision > revision) return true
      awaited.resolve()
      return false
    })
  }

  /**
   * Appends the changes that create no revision. The writer must have reached the revision that the cluster had when
   * it was polled.
   *
   * @throws a file system error, after which the call can be retried
   */
  async writePolled(state: PolledState): Promise<void> {
    if (this.#isRotating) await this.#retired
    const rows = rowsOfPoll(state)
    if (rows.length > 0) this.#append(this.#revision, rows)
    for (const id of state.endedLeases) this.#leases.delete(id)
    for (const { id } of state.leases) this.#leases.add(id)
  }

  /**
   * Appends changes of the v2 store, under the same condition as `writePolled`. They may overlap with earlier ones.
   *
   * @throws a file system error, after which the call can be retried
   */
  async writeV2(changes: V2Changes): Promise<void> {
    if (this.#isRotating) await this.#retired
    this.#append(this.#revision, rowsOfV2Changes(changes))
    this.#v2Index = Math.max(this.#v2Index, changes.index)
  }

  #append(revision: number, rows: Iterable<ChangeRow>): void {
    this.#file.write({ timeMs: Date.now(), revision, rows })
    this.#isSynced = false
  }

  /** Resolves when all changes through `revision` have been written. */
  reached(revision: number): Promise<void> {
    if (revision <= this.#revision) return Promise.resolve()
    if (this.#awaited === undefined) return Promise.reject(notFollowed())
    const awaited = this.#awaited
    return new Promise((resolve, reject) => awaited.push({ revision, resolve, reject }))
  }

  /**
   * Records that all changes made up to `timeMs` have been written.
   *
   * @throws a file system error, after which the call can be retried
   */
  writeProgress(timeMs: number): void {
    // A call that had to wait for disk space must not take back what a later one has recorded, unless by a wrong clock.
    if (timeMs < this.#progressMs && this.#progressMs <= Date.now()) return
    this.#file.write({ timeMs, revision: this.#revision, rows: [] })
    this.#progressMs = timeMs
  }

  /** Syncs the changes, and advances the recovery point to `timeMs`, or as far as the progress records reach. */
  async settle(timeMs: number): Promise<void> {
    const reachedMs = Math.min(timeMs, this.#progressMs)
    await this.#sync()
    if (this.#isComplete && reachedMs > 0) this.#restorableMs = reachedMs
  }

  async #sync(): Promise<void> {
    await this.#retired
    const current = this.#backups.changes.at(-1)!
    if (!this.#isSynced) {
      this.#isSynced = true
      await this.#file.sync()
    }
    // The changes are safe without a mark, and the next call tries again.
    await this.#backups.mark(current).catch(() => undefined)
  }

  /**
   * Verifies a snapshot and adds it to the backups. Verification restores it to a scratch file, applies the later
   * changes, and compares the hash with that of the member it came from.
   *
   * @param snapshot its path in the scratch directory
   * @param timeMs that of a progress record which was requested after the snapshot and the hash
   * @throws Error if the hashes differ, or the snapshot is behind the previous one
   */
  async add(snapshot: string, member: MemberHash, timeMs: number): Promise<BackupFile> {
    await this.reached(member.revision)
    const { store, snapshots } = this.#backups
    const { hash, snapshotRevision: revision } = await hashRestored(this.#backups, snapshot, member)
    if (revision < this.#snapshotRevisionMin) throw new Error(`the member is still at revision ${revision}`)
    if (hash !== member.hash) {
      const what = `the restored backup has the hash ${hash} at revision ${member.revision}`
      throw new Error(`${what}, but the member has ${member.hash}`)
    }
    await this.#nextFile()
    const previous = snapshots.at(-1)
    let namedMs = timeAfter(snapshots, timeMs)
    // The clock is behind. With a name just after the previous one, a restore to any time since would get these later writes.
    if (previous !== undefined && namedMs > timeMs)
      for (const record of (await this.#backups.changesAfter(previous.revision)).records())
        namedMs = Math.max(namedMs, record.timeMs)
    const file = { name: backupName('db', namedMs, revision), timeMs: namedMs, revision }
    await store.add(snapshot, file.name)
    snapshots.push(file)
    this.#snapshotMs = timeMs
    this.#snapshotRevisionMin = revision
    await this.#continueFrom(file)
    return file
  }

  /**
   * Rotates the change file, so that the previous one can be removed when it expires. The new name claims that the
   * revisions before it are saved, and may reach the disk at any time, so they are synced first.
   */
  async #nextFile(): Promise<void> {
    const old = this.#file
    this.#isRotating = true
    // After a failure, all later writes and syncs fail too.
    this.#retired = this.#retired.then(() => old.sync())
    await this.#retired
    this.#isRotating = false
    this.#beginFile()
    old.close()
  }

  /** Rejects all pending and future waits in `reached`. */
  stopWaiting(): void {
    for (const { reject } of this.#awaited ?? []) reject(notFollowed())
    this.#awaited = undefined
  }

  /** Syncs and closes the change file. The writer must not be used afterwards. */
  async close(): Promise<void> {
    try {
      await this.#sync()
    } finally {
      this.#file.close()
    }
  }
}

/** The time for the name of the next file. Readers order files by it, so it increases even if the clock is set back. */
function timeAfter(files: readonly BackupFile[], timeMs: number): number {
  return Math.max(timeMs, (files.at(-1)?.timeMs ?? 0) + 1)
}

function notFollowed(): Error {
  return new Error('the backup has stopped watching for changes')
}
