import { join } from 'node:path'
import { type mvccpb, leasepb } from '@etcd-ts/api'
import { rowOfChange } from '@etcd-ts/mvcc'
import { copyDatabase } from '../database/copy-database.ts'
import { hashKvOf } from '../database/hash-history.ts'
import { type BackupFile, type Backups, type RestorePoint, backupName } from './backups.ts'
import { type ChangeRow, ChangeWriter } from './change-file.ts'

/** What a member has answered to HashKV. */
export interface MemberHash {
  readonly hash: number
  readonly revision: number
  readonly compactRevision: number
}

/** A cluster, and a revision of it. */
export interface Position {
  readonly clusterId: bigint
  readonly revision: number
}

interface Awaited {
  readonly revision: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** Adds to the backups of a running cluster: its changes as they come, and snapshots. */
export class BackupWriter {
  readonly #backups: Backups
  readonly #clusterId: bigint
  readonly #begin: number
  #revision: number
  #file!: ChangeWriter
  /** Resolves when the file before is durable. */
  #retired: Promise<void> = Promise.resolve()
  #isSynced = true
  #isComplete: boolean
  #restorableMs: number
  #awaited: Awaited[] = []

  private constructor(backups: Backups, { clusterId, revision }: Position, point: RestorePoint | undefined) {
    this.#backups = backups
    this.#clusterId = clusterId
    this.#begin = revision
    this.#revision = revision
    this.#isComplete = point?.revision === revision
    this.#restorableMs = point?.timeMs ?? 0
  }

  /** Begins to save the changes after the revision of `position`. */
  static async begin(backups: Backups, position: Position): Promise<BackupWriter> {
    const point = backups.snapshots.length > 0 ? await backups.find() : undefined
    const writer = new BackupWriter(backups, position, point)
    writer.#beginFile()
    return writer
  }

  /** Everything up to this revision has been written. */
  get revision(): number {
    return this.#revision
  }

  /** Whether there is a snapshot from which the changes lead here. */
  get isComplete(): boolean {
    return this.#isComplete
  }

  /** All changes up to this time can be restored; 0 if there is no snapshot. */
  get restorableMs(): number {
    return this.#restorableMs
  }

  #beginFile(): void {
    const { store, changes } = this.#backups
    const timeMs = Date.now()
    const revision = this.#revision
    const name = backupName('changes', timeMs, revision)
    const file = store.create(name)
    try {
      this.#file = new ChangeWriter(file, this.#clusterId)
    } catch (error) {
      // Nobody must look for changes there, because the file before goes on.
      file.close()
      void store.remove(name)
      throw error
    }
    // A file with the same name had no changes, and has been replaced.
    if (changes.at(-1)?.name !== name) changes.push({ name, timeMs, revision })
  }

  /**
   * Writes changes: whole revisions, in their order.
   *
   * @param leases those of the changed keys that may be missing in the newest snapshot
   * @throws a file system error; the same call can be repeated then
   */
  write(events: readonly mvccpb.Event[], leases: readonly leasepb.LeaseInit[]): void {
    const rows = leases.map(rowOfLease)
    let revision = 0
    let place = 0
    for (const { type, kv } of events) {
      if (kv === undefined) continue
      place = kv.modRevision === revision ? place + 1 : 0
      revision = kv.modRevision
      const [key, value] = rowOfChange(type, kv, place)
      rows.push({ bucket: 'key', key, value })
    }
    this.#file.write({ timeMs: Date.now(), revision, rows })
    this.#isSynced = false
    this.#revision = revision
    this.#awaited = this.#awaited.filter((awaited) => {
      if (awaited.revision > revision) return true
      awaited.resolve()
      return false
    })
  }

  /** Resolves when everything up to `revision` has been written. */
  reached(revision: number): Promise<void> {
    if (revision <= this.#revision) return Promise.resolve()
    return new Promise((resolve, reject) => this.#awaited.push({ revision, resolve, reject }))
  }

  /** Makes the changes durable, and notes that those up to `timeMs` are among them. */
  async settle(timeMs: number): Promise<void> {
    await this.#retired
    if (!this.#isSynced) {
      this.#isSynced = true
      await this.#file.sync()
    }
    this.#file.write({ timeMs, revision: this.#revision, rows: [] })
    if (this.#isComplete) this.#restorableMs = timeMs
  }

  /**
   * Tries a snapshot, and adds it to the backups if it is good: restores it aside, with the changes that followed, and compares the
   * result with the member that it comes from.
   *
   * @param snapshot its file, in the folder for drafts
   * @throws Error if it differs from the member
   */
  async add(snapshot: string, member: MemberHash): Promise<BackupFile> {
    // Its state is older.
    const timeMs = Date.now()
    await this.reached(member.revision)
    const { store, snapshots } = this.#backups
    const restored = join(store.drafts, 'restored')
    let revision = 0
    await copyDatabase({
      source: snapshot,
      target: restored,
      format: 'etcd-ts',
      added: (newest) => {
        revision = newest
        return this.#backups.rowsBetween(newest, member.revision)
      },
    })
    if (revision < this.#begin) throw new Error(`the member is still at revision ${revision}`)
    const { hash } = await hashKvOf(restored, BigInt(member.revision), member.compactRevision)
    if (hash !== member.hash) {
      const what = `the restored backup has the hash ${hash} at revision ${member.revision}`
      throw new Error(`${what}, but the member has ${member.hash}`)
    }
    this.#nextFile()
    const file = { name: backupName('db', timeMs, revision), timeMs, revision }
    await store.add(snapshot, file.name)
    snapshots.push(file)
    this.#isComplete = true
    return file
  }

  /** Begins another file, so that the one before can be removed when it is too old. */
  #nextFile(): void {
    const old = this.#file
    this.#beginFile()
    this.#retired = old.sync().finally(() => old.close())
    // `settle` reports it.
    this.#retired.catch(() => undefined)
  }

  /** Removes what is not needed to go back to any moment of the last `keepMs` milliseconds. */
  async thin(keepMs: number): Promise<void> {
    const { store, snapshots, changes } = this.#backups
    const limitMs = Date.now() - keepMs
    const first = snapshots.findLastIndex(({ timeMs }) => timeMs <= limitMs)
    const { revision = 0 } = snapshots[first] ?? {}
    const firstChanges = changes.findLastIndex((file) => file.revision <= revision)
    const old = [...snapshots.splice(0, Math.max(first, 0)), ...changes.splice(0, Math.max(firstChanges, 0))]
    for (const { name } of old) await store.remove(name)
  }

  /** Ends the waiting for changes: nobody writes them any more. */
  stopWaiting(): void {
    for (const { reject } of this.#awaited) reject(new Error('the changes are not followed any more'))
  }

  /** Closes the file. Nothing else may be called after that. */
  close(): void {
    this.#file.close()
  }
}

function rowOfLease(lease: leasepb.LeaseInit): ChangeRow {
  const key = Buffer.alloc(8)
  key.writeBigInt64BE(lease.ID ?? 0n)
  return { bucket: 'lease', key, value: leasepb.Lease.encode(lease) }
}
