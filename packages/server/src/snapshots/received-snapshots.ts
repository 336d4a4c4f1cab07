import { join } from 'node:path'
import type { BackendImporter } from '@etcd-ts/backend'
import { receivedDatabaseName, writeFileFrom } from '@etcd-ts/data-dir'
import type { Clock, Disk } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import type { Counters } from '../metrics/index.ts'
import type { SnapshotInbox } from '../peer/peer-context.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'

export interface ReceivedSnapshotsParts {
  /** The folder of the `.snap` files and the states. */
  readonly snapshotFolder: string
  readonly disk: Disk
  readonly clock: Clock
  readonly metrics: Counters
  /** Turns the bbolt file of a snapshot into a data file of the backend. */
  readonly importBackend: BackendImporter
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'holdsSnapshot' | 'receive'>
}

/** A member's database, as a file beside the one in use. */
export interface ReceivedDatabase {
  readonly path: string
  /** The last entry that it contains. */
  readonly last: { readonly index: number; readonly term: number }
}

/** Receives the state that another member sends, as a file beside the state in use. */
export class ReceivedSnapshots implements SnapshotInbox {
  readonly #parts: ReceivedSnapshotsParts
  #isReceiving = false
  /** A member that was asked for its state, and who gets that. */
  #asked: { readonly id: bigint; take(received: ReceivedDatabase): void } | undefined

  constructor(parts: ReceivedSnapshotsParts) {
    this.#parts = parts
  }

  /**
   * Runs `ask`, by which member `id` sends its state. Raft does not hear of that.
   *
   * @returns the state, or undefined if none has come
   */
  async receivedFrom(id: bigint, ask: () => Promise<unknown>): Promise<ReceivedDatabase | undefined> {
    let received: ReceivedDatabase | undefined
    this.#asked = { id, take: (database) => (received = database) }
    try {
      await ask()
      return received
    } finally {
      this.#asked = undefined
    }
  }

  /**
   * Stores the database that comes with a `MsgSnap`, and hands the message to Raft. Both are dropped while an earlier
   * snapshot waits for Raft: the leader sends another if that one is not enough.
   *
   * @throws Error when the transfer breaks off, or the file is damaged or of another snapshot; the file is removed
   */
  async receive(message: Message, database: AsyncIterable<Uint8Array>): Promise<void> {
    const { snapshotFolder: folder, disk, loop } = this.#parts
    const { index = 0, term = 0 } = message.snapshot?.metadata ?? {}
    const asked = this.#asked?.id === message.from ? this.#asked : undefined
    if (this.#isReceiving) throw new Error('another snapshot is being received')
    // The leader sends one after the other until Raft has taken the first. Each would leave a copy of the database on the disk.
    if (asked === undefined && loop.holdsSnapshot) return
    this.#isReceiving = true
    try {
      const path = join(folder, receivedDatabaseName(index))
      // One that was left by a broken attempt may be another member's.
      if (asked !== undefined && disk.exists(path)) disk.unlink(path)
      const isNeeded = asked !== undefined || index > loop.appliedIndex
      if (isNeeded && !disk.exists(path)) await this.#store(index, database)
      if (asked === undefined) loop.receive(message)
      else asked.take({ path, last: { index, term } })
    } finally {
      this.#isReceiving = false
    }
  }

  async #store(index: number, database: AsyncIterable<Uint8Array>): Promise<void> {
    const { snapshotFolder: folder, disk, importBackend, clock, metrics } = this.#parts
    const path = join(folder, receivedDatabaseName(index))
    const draft = join(folder, `tmp.${receivedDatabaseName(index)}`)
    const beganMs = clock.monotonicMs()
    let receivedMs = beganMs
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield* database
      receivedMs = clock.monotonicMs()
    }
    try {
      await writeFileFrom(disk, draft, chunks())
      metrics.snap.dbFsyncSeconds.observe((clock.monotonicMs() - receivedMs) / 1000)
      const { consistentIndex } = await importBackend({ source: draft, target: path })
      metrics.snap.dbSaveSeconds.observe((clock.monotonicMs() - beganMs) / 1000)
      if (consistentIndex === index) return
      disk.unlink(path)
      throw new Error(`the database ends at entry ${consistentIndex}, but its snapshot is of entry ${index}`)
    } finally {
      if (disk.exists(draft)) disk.unlink(draft)
    }
  }
}
