/**
 * Each Raft snapshot is a file, in etcd's format (docs/internals/formats/snap.md).
 *
 *     <term>-<index>.snap     both 16 hexadecimal digits
 *     content = 08 crc, 12 length data          protobuf snappb.snapshot
 *     data    = raftpb.Snapshot { data: the v2 store as JSON, metadata: { conf_state, index, term } }
 *     crc     = CRC-32C of data
 *
 * A file is valid when its crc and data are neither missing nor zero, the crc is right, and data is a snapshot with the index
 * and term of the file's name. It counts only if the log says that its point was committed (`Wal.snapshotsIn`).
 */
import { join } from 'node:path'
import { DecodeError, fieldPieces, raftpb, snappb } from '@etcd-ts/api'
import { type Disk, type Scheduler, crc32c } from '@etcd-ts/platform'
import type { SnapshotPoint } from '../replay.ts'
import { diskFailure } from '../wal-error.ts'

const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/
const SUFFIXES = ['.snap', '.snap.db'] as const
/** Other files, such as a copy `saved.snap`, must not take the place of those that are needed. */
const NUMBERED = /^[0-9a-f]{16}[-.]/
const BROKEN_SUFFIX = '.broken'
const TMP_PREFIX = 'tmp'
/** Like in etcd, the umask decides who may read the files. */
const PERMISSIONS = 0o666
/** So much of a file is made in one turn of the event loop, and written before the next sync. */
const CHUNK_BYTES = 1024 * 1024
/** `data` of raftpb.Snapshot and of snappb.snapshot, which may be too large to be copied in one turn. */
const [STORE_FIELD, SNAPSHOT_FIELD] = [1, 2]

/** The file is not a valid snapshot; the message says why. */
class BadSnapshotError extends Error {
  override readonly name = 'BadSnapshotError'
}

/** Reads, writes and deletes the `.snap` files of a folder. */
export class SnapshotStore {
  readonly #disk: Disk
  readonly #dir: string
  readonly #scheduler: Scheduler | undefined

  /**
   * @param dir must exist
   * @param scheduler paces the writing of a large file
   */
  constructor(disk: Disk, dir: string, scheduler?: Scheduler) {
    this.#disk = disk
    this.#dir = dir
    this.#scheduler = scheduler
  }

  /**
   * Writes a snapshot. Append its point to the log only after this has resolved: then the file is durable.
   *
   * @throws WalError `failed` when the disk refuses; no new file has the snapshot's name then
   */
  async save(snapshot: raftpb.SnapshotInit): Promise<void> {
    const { index = 0, term = 0 } = snapshot.metadata ?? {}
    const name = snapshotName({ index, term })
    const data = [
      ...(snapshot.data === undefined ? [] : fieldPieces(STORE_FIELD, [snapshot.data])),
      raftpb.Snapshot.encode({ metadata: snapshot.metadata }),
    ]
    let crc = 0
    for await (const chunk of this.#chunksOf(data)) crc = crc32c(chunk, 0, chunk.length, crc)
    const content = [snappb.Snapshot.encode({ crc }), ...fieldPieces(SNAPSHOT_FIELD, data)]
    const tmpPath = join(this.#dir, `${TMP_PREFIX}.${name}`)
    try {
      const file = this.#disk.open(tmpPath, 'replace', PERMISSIONS)
      try {
        let at = 0
        for await (const chunk of this.#chunksOf(content)) {
          file.writeAt(chunk, at)
          at += chunk.length
          // The log's next sync waits until the disk has all that is under way.
          if (chunk.length === CHUNK_BYTES) await file.datasync()
        }
        await file.datasync()
      } finally {
        file.close()
      }
      this.#disk.rename(tmpPath, join(this.#dir, name))
      await this.#disk.syncDirectory(this.#dir)
    } catch (error) {
      throw diskFailure(`snap: cannot write ${join(this.#dir, name)}`, error)
    }
  }

  /** Cuts large `parts` into pieces, each in a turn of its own. */
  async *#chunksOf(parts: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
    for (const bytes of parts) {
      for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
        if (at > 0) await this.#scheduler?.pause({ priority: 'background' })
        yield bytes.subarray(at, at + CHUNK_BYTES)
      }
    }
  }

  /**
   * Reads the newest snapshot that `isWanted` accepts. If that file is not valid, it is renamed to `<name>.broken`, and the
   * next older one is tried.
   *
   * @param isWanted decides by index and term
   * @param onBroken is called for each renamed file, with the reason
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

  /** Does the same as `loadNewest`, but changes nothing. */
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
   * Deletes all but the `keep` newest `.snap` files, and all but the `keep` newest databases that came with them (`.snap.db`).
   *
   * @returns the names of the deleted files
   */
  async purge({ keep }: { readonly keep: number }): Promise<string[]> {
    const names = this.#disk.list(this.#dir)
    const purged: string[] = []
    for (const suffix of SUFFIXES) {
      const ofKind = names.filter((name) => name.endsWith(suffix) && NUMBERED.test(name))
      for (const name of ofKind.slice(0, Math.max(0, ofKind.length - keep))) {
        this.#disk.unlink(join(this.#dir, name))
        purged.push(name)
      }
    }
    if (purged.length > 0) await this.#disk.syncDirectory(this.#dir)
    return purged
  }

  /** Deletes files that were left half-written. Call it at the start, before anything is saved. */
  removeTemporaries(): void {
    for (const name of this.#disk.list(this.#dir)) {
      const path = join(this.#dir, name)
      if (name.startsWith(TMP_PREFIX) && this.#disk.stat(path)?.kind === 'file') this.#disk.unlink(path)
    }
  }

  /** Oldest first. */
  #names(): { name: string; point: SnapshotPoint }[] {
    const found: { name: string; point: SnapshotPoint }[] = []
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
