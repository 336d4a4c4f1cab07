import { leasepb, mvccpb } from '@etcd-ts/api'
import { Backups, directoryStore, replayChanges, rewriteDatabase } from '@etcd-ts/data-dir'
import { loggerOf } from '../connection/logger.ts'
import { MemoryIo } from './memory-io.ts'
import { type Pair, type State, pairOf } from './store-model.ts'
import type { Workbench } from './workbench.ts'

/** A tombstone's key has a marker after the revision, and is therefore longer. */
const REVISION_KEY_BYTES = 17

export interface Restored {
  readonly state: State
  /** The size of the database, or of its rows if no member has opened it. */
  readonly sizeBytes: number
  /** The compaction revision, or 0. */
  readonly compacted: number
  readonly stderr: string
  /** The name of the snapshot that it was restored from. */
  readonly snapshot?: string
}

/**
 * Reads the states that `snapshot restore` would produce from a backup. Avoids repeated conversions, each of which
 * starts a thread.
 */
export class BackupReader {
  readonly #bench: Workbench
  /** The converted snapshots. */
  readonly #databases = new Map<string, string>()

  constructor(bench: Workbench) {
    this.#bench = bench
  }

  /** @returns undefined if the backup reports that it lacks the state */
  async read(
    directory: string,
    target: { revision?: number; timeMs?: number },
  ): Promise<Restored | undefined> {
    const backups = await Backups.open(directoryStore(directory))
    const point = await backups.find(target).catch((error: unknown) => {
      if (!/the backups (begin at|do not cover)|has no complete backup/.test(String(error))) throw error
    })
    if (point === undefined) return undefined
    const io = new MemoryIo()
    let restored: Restored | undefined
    await rewriteDatabase(this.#bench.path('db'), {
      source: await this.#converted(await backups.store.fetch(point.snapshot.name)),
      async prepare(copy) {
        if (point.hasChanges) await replayChanges(copy, backups, point, loggerOf(io))
        const keys = new Map<string, Pair>()
        const compacted = numberIn(copy.get('meta', Buffer.from('scheduledCompactRev')))
        let [revision, sizeBytes] = [Math.max(1, compacted), 0]
        for (const [key, value] of copy.range('key')) {
          const kv = mvccpb.KeyValue.decode(value)
          const name = Buffer.from(kv.key).toString()
          if (key.length > REVISION_KEY_BYTES) keys.delete(name)
          else if (name !== '') keys.set(name, pairOf(kv))
          revision = Math.max(revision, numberIn(key))
          sizeBytes += key.length + value.length
        }
        const leases = copy.range('lease').map(([, value]) => leasepb.Lease.decode(value))
        const state = { revision, keys, leases: new Map(leases.map(({ ID, TTL }) => [ID, TTL])) }
        restored = { state, sizeBytes, compacted, stderr: io.stderr, snapshot: point.snapshot.name }
      },
    })
    return restored
  }

  async #converted(snapshot: string): Promise<string> {
    let path = this.#databases.get(snapshot)
    if (path === undefined) {
      this.#databases.set(snapshot, (path = this.#bench.path('db')))
      await rewriteDatabase(path, { source: snapshot, format: 'etcd-ts' })
    }
    return path
  }
}

function numberIn(bytes: Uint8Array | undefined): number {
  return bytes === undefined ? 0 : Number(Buffer.from(bytes).readBigUInt64BE())
}
