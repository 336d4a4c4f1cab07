import type { mvccpb } from '@etcd-ts/api'
import { type BackupFile, type Backups, type Position, backupName } from './backups.ts'
import { type ChangeRow, ChangeWriter } from './change-file.ts'
import { type PolledLease, type PolledState, rowOfLease, rowsOfPoll } from './polled-rows.ts'
import { type MemberHash, hashRestored, restoredLeases, rowsOfEvents } from './replay-changes.ts'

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
  #isComplete = false
  #restorableMs = 0
  #leases = new Set<bigint>()
  /** Undefined once nobody writes changes any more. */
  #awaited: Awaited[] | undefined = []

  private constructor(backups: Backups, { clusterId, revision }: Position) {
    this.#backups = backups
    this.#clusterId = clusterId
    this.#begin = revision
    this.#revision = revision
  }

  /**
   * Begins to save the changes after the revision of `position`.
   *
   * @param isComplete whether the backups are known to restore the cluster's state at that revision
   */
  static async begin(backups: Backups, position: Position, isComplete: boolean): Promise<BackupWriter> {
    const writer = new BackupWriter(backups, position)
    const point = backups.snapshots.length > 0 ? await backups.find() : undefined
    writer.#restorableMs = point?.timeMs ?? 0
    if (point !== undefined && isComplete) await writer.#continueFrom(point.snapshot)
    writer.#beginFile()
    return writer
  }

  async #continueFrom(snapshot: BackupFile): Promise<void> {
    for (const id of await restoredLeases(this.#backups, snapshot)) this.#leases.add(id)
    this.#isComplete = true
  }

  /** The leases that a restore of the newest state would have. */
  get leases(): ReadonlySet<bigint> {
    return this.#leases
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
   * @param leases those of the changed keys, as far as they may be missing in the backups
   * @throws a file system error; the same call can be repeated then
   */
  write(events: readonly mvccpb.Event[], leases: readonly PolledLease[]): void {
    const revision = events.at(-1)?.kv?.modRevision ?? 0
    this.#append(revision, [...leases.map(rowOfLease), ...rowsOfEvents(events)])
    for (const { id } of leases) this.#leases.add(id)
    this.#revision = revision
    this.#awaited = this.#awaited?.filter((awaited) => {
      if (awaited.revision > revision) return true
      awaited.resolve()
      return false
    })
  }

  /**
   * Writes what has changed without a revision. The cluster must not have had a later revision than the writer when it was asked.
   *
   * @throws a file system error; the same call can be repeated then
   */
  writePolled(state: PolledState): void {
    const rows = rowsOfPoll(state)
    if (rows.length > 0) this.#append(this.#revision, rows)
    for (const id of state.endedLeases) this.#leases.delete(id)
    for (const { id } of state.leases) this.#leases.add(id)
  }

  #append(revision: number, rows: readonly ChangeRow[]): void {
    this.#file.write({ timeMs: Date.now(), revision, rows })
    this.#isSynced = false
  }

  /** Resolves when everything up to `revision` has been written. */
  reached(revision: number): Promise<void> {
    if (revision <= this.#revision) return Promise.resolve()
    if (this.#awaited === undefined) return Promise.reject(notFollowed())
    const awaited = this.#awaited
    return new Promise((resolve, reject) => awaited.push({ revision, resolve, reject }))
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
    const { hash, snapshotRevision: revision } = await hashRestored(this.#backups, snapshot, member)
    if (revision < this.#begin) throw new Error(`the member is still at revision ${revision}`)
    if (hash !== member.hash) {
      const what = `the restored backup has the hash ${hash} at revision ${member.revision}`
      throw new Error(`${what}, but the member has ${member.hash}`)
    }
    this.#nextFile()
    const file = { name: backupName('db', timeMs, revision), timeMs, revision }
    await store.add(snapshot, file.name)
    snapshots.push(file)
    await this.#continueFrom(file)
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
    for (const { reject } of this.#awaited ?? []) reject(notFollowed())
    this.#awaited = undefined
  }

  /** Makes the changes durable, and closes the file. Nothing else may be called after that. */
  async close(): Promise<void> {
    try {
      await this.#retired
      if (!this.#isSynced) await this.#file.sync()
    } finally {
      this.#file.close()
    }
  }
}

function notFollowed(): Error {
  return new Error('the changes are not followed any more')
}
