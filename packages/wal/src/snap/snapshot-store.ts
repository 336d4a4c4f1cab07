/**
 * Each Raft snapshot is a file, in etcd's format (docs/internals/formats/snap.md).
 *
 *     <term>-<index>.snap     both 16 hexadecimal digits
 *     content = 08 crc, 12 length data          protobuf snappb.snapshot
 *     data    = raftpb.Snapshot { data: the v2 store as JSON, metadata: { conf_state, index, term } }
 *     crc     = CRC-32C of data
 *
 * A file is valid if crc and data are present and non-zero, the crc matches, and data is a snapshot with the index and term in
 * the file's name. It is used only if the WAL records it as committed (`Wal.snapshotsIn`).
 */
import { join } from 'node:path'
import { DecodeError, fieldChunks, raftpb, snappb } from '@etcd-ts/api'
import { type Disk, type DiskFile, type Scheduler, crc32c, removeFile, writeDurably } from '@etcd-ts/platform'
import type { SnapshotPoint } from '../replay.ts'
import { diskFailure } from '../wal-error.ts'

const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/
const SUFFIXES = ['.snap', '.snap.db'] as const
/** Other files, such as an operator's `saved.snap`, must not count toward the number that `purge` keeps. */
const NUMBERED = /^[0-9a-f]{16}[-.]/
const BROKEN_SUFFIX = '.broken'
const TMP_PREFIX = 'tmp'
/** As in etcd, the umask determines who can read the files. */
const PERMISSIONS = 0o666
/** The most that is checksummed or written in one event-loop iteration, and between two syncs. */
const CHUNK_BYTES = 1024 * 1024
/**
 * The `data` fields of raftpb.Snapshot and snappb.snapshot. They are framed by hand, because a large v2 store takes
 * too long to copy.
 */
const [STORE_FIELD, SNAPSHOT_FIELD] = [1, 2]

class BadSnapshotError extends Error {
  override readonly name = 'BadSnapshotError'
}

/** Reads, writes and purges the `.snap` files in a directory. */
export class SnapshotStore {
  readonly #disk: Disk
  readonly #dir: string
  readonly #scheduler: Scheduler | undefined

  /**
   * @param dir must exist, except for reading
   * @param scheduler paces the writing of a large file
   */
  constructor(disk: Disk, dir: string, scheduler?: Scheduler) {
    this.#disk = disk
    this.#dir = dir
    this.#scheduler = scheduler
  }

  /**
   * Writes a snapshot atomically and durably. Its WAL record may be appended only after this resolves.
   *
   * @throws WalError `failed` on an I/O error
   */
  async save(snapshot: raftpb.SnapshotInit): Promise<void> {
    const { index = 0, term = 0 } = snapshot.metadata ?? {}
    const name = snapshotName({ index, term })
    const data = [
      ...(snapshot.data === undefined ? [] : fieldChunks(STORE_FIELD, [snapshot.data])),
      raftpb.Snapshot.encode({ metadata: snapshot.metadata }),
    ]
    let crc = 0
    for await (const chunk of this.#chunksOf(data)) crc = crc32c(chunk, 0, chunk.length, crc)
    const content = [snappb.Snapshot.encode({ crc }), ...fieldChunks(SNAPSHOT_FIELD, data)]
    const draft = join(this.#dir, `${TMP_PREFIX}.${name}`)
    const write = async (file: DiskFile): Promise<void> => {
      let at = 0
      for await (const chunk of this.#chunksOf(content)) {
        // Limit unsynced data, because the WAL's next sync queues behind it.
        await file.writeAsync([chunk], at, chunk.length === CHUNK_BYTES)
        at += chunk.length
      }
    }
    try {
      await writeDurably(this.#disk, join(this.#dir, name), write, draft, PERMISSIONS)
    } catch (error) {
      throw diskFailure(`snap: cannot write ${join(this.#dir, name)}`, error)
    }
  }

  pathOf(point: SnapshotPoint): string {
    return join(this.#dir, snapshotName(point))
  }

  /** Splits `parts` into chunks, and yields to the scheduler between the chunks of a large one. */
  async *#chunksOf(parts: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
    for (const bytes of parts) {
      for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
        if (at > 0) await this.#scheduler?.pause({ priority: 'background' })
        yield bytes.subarray(at, at + CHUNK_BYTES)
      }
    }
  }

  /**
   * Reads the newest snapshot that `isWanted` accepts. An invalid file is renamed to `<name>.broken`, and the next
   * older one is tried.
   *
   * @param onBroken called for each renamed file
   * @returns undefined if there is no such snapshot
   */
  loadNewest(
    isWanted: (point: SnapshotPoint) => boolean,
    onBroken?: (path: string, reason: string) => void,
  ): raftpb.Snapshot | undefined {
    return this.readNewest(isWanted, (path, reason) => {
      this.#disk.rename(path, path + BROKEN_SUFFIX)
      onBroken?.(path, reason)
    })
  }

  /** Like `loadNewest`, but renames nothing. */
  readNewest(
    isWanted: (point: SnapshotPoint) => boolean,
    onBroken?: (path: string, reason: string) => void,
  ): raftpb.Snapshot | undefined {
    for (const { name, point } of this.#names().reverse()) {
      if (!isWanted(point)) continue
      const path = join(this.#dir, name)
      try {
        return decode(this.#disk.readFile(path), point)
      } catch (error) {
        if (!(error instanceof BadSnapshotError)) throw error
        onBroken?.(path, error.message)
      }
    }
    return undefined
  }

  /**
   * Deletes all but the newest `keep` `.snap` files, and all but the newest `keep` received databases (`.snap.db`).
   *
   * @param options `neededIndex`: the files of this index and later ones stay too. The newest may not be in the WAL yet
   * @returns the names of the deleted files
   */
  async purge({
    keep,
    neededIndex = Infinity,
  }: {
    readonly keep: number
    readonly neededIndex?: number
  }): Promise<string[]> {
    const names = this.#disk.list(this.#dir)
    const purged: string[] = []
    for (const suffix of SUFFIXES) {
      const ofKind = names.filter((name) => name.endsWith(suffix) && NUMBERED.test(name))
      for (const name of ofKind.slice(0, Math.max(0, ofKind.length - keep))) {
        if (parseInt(name.slice(0, -suffix.length).slice(-16), 16) >= neededIndex) continue
        await removeFile(this.#disk, join(this.#dir, name))
        purged.push(name)
      }
    }
    if (purged.length > 0) await this.#disk.syncDirectory(this.#dir)
    return purged
  }

  /** Deletes partly written files. Call it at startup, before any `save`. */
  removeTemporaries(): void {
    for (const name of this.#disk.list(this.#dir)) {
      const path = join(this.#dir, name)
      if (name.startsWith(TMP_PREFIX) && this.#disk.stat(path)?.kind === 'file') this.#disk.unlink(path)
    }
  }

  /** Oldest first. */
  #names(): { name: string; point: SnapshotPoint }[] {
    const found: { name: string; point: SnapshotPoint }[] = []
    if (!this.#disk.exists(this.#dir)) return found
    for (const name of this.#disk.list(this.#dir)) {
      const match = NAME.exec(name)
      if (match === null) continue
      found.push({
        name,
        point: { term: Number.parseInt(match[1]!, 16), index: Number.parseInt(match[2]!, 16) },
      })
    }
    return found
  }
}

function snapshotName({ index, term }: SnapshotPoint): string {
  return `${term.toString(16).padStart(16, '0')}-${index.toString(16).padStart(16, '0')}.snap`
}

function decode(content: Uint8Array, point: SnapshotPoint): raftpb.Snapshot {
  try {
    const { crc, data } = snappb.Snapshot.decode(content)
    if (data === undefined || data.length === 0 || crc === 0) throw new BadSnapshotError('empty snapshot')
    if (crc32c(data) !== crc) throw new BadSnapshotError('crc mismatch')
    const snapshot = raftpb.Snapshot.decode(data)
    const { index, term } = snapshot.metadata
    if (index !== point.index || term !== point.term) {
      throw new BadSnapshotError(`the content is of index ${index}, term ${term}`)
    }
    return snapshot
  } catch (error) {
    if (error instanceof DecodeError) throw new BadSnapshotError(error.message, { cause: error })
    throw error
  }
}
