import { join } from 'node:path'
import { type Disk, type DiskFile, isDiskFull } from '@etcd-ts/platform'
import type { ReplayedTail } from './replay.ts'
import type { SegmentName } from './segment.ts'
import type { WalLock } from './wal-lock.ts'

/**
 * A segment is extended with zeros in steps of this size, ahead of the writes. fdatasync then has no size change or
 * block allocation to journal, which saves a third of its latency (see benchmarks/README.md).
 */
const ZEROS = new Uint8Array(256 << 10)
/** A write of this size uses up the zeros at once, so more of them would only be written twice. */
const LARGE_WRITE_BYTES = ZEROS.length / 4
/** The name of a segment before it is renamed, in both etcd and etcd-ts. */
export const TEMPORARY_NAME = /^\d+\.tmp$/
const BROKEN_SUFFIX = '.broken'

export interface SegmentContext {
  readonly disk: Disk
  readonly dir: string
  readonly bytesMax: number
  readonly lock: WalLock | undefined
}

/**
 * A segment that is open for writing.
 *
 * It keeps a temporary name until `makeNameDurable`, which the WAL calls only after the previous segment is durable.
 * After a crash, a truncated segment is therefore never followed by another.
 */
export class OpenSegment {
  readonly name: SegmentName
  readonly #context: SegmentContext
  readonly #file: DiskFile
  #offset: number
  /** The end of the preallocated zeros. */
  #zeroedTo: number
  #nameState: 'temporary' | 'durable'

  private constructor(
    context: SegmentContext,
    name: SegmentName,
    file: DiskFile,
    nameState: 'temporary' | 'durable',
    offset = 0,
  ) {
    this.#context = context
    this.name = name
    this.#file = file
    this.#nameState = nameState
    this.#offset = offset
    this.#zeroedTo = file.size()
  }

  /**
   * Creates the first segment, and blocks until it is durable.
   *
   * @param onLocked may throw to prevent that
   */
  static first(
    context: SegmentContext,
    name: SegmentName,
    frames: Uint8Array,
    onLocked: () => void,
  ): OpenSegment {
    const { disk, dir, lock } = context
    const path = join(dir, `${name.sequence}.tmp`)
    // Truncate only after locking: until then, the file may belong to another process.
    const file = disk.open(path, disk.exists(path) ? 'write' : 'create')
    try {
      lock?.add(name.sequence, path)
      if (file.size() > 0) file.truncate(0)
      onLocked()
      file.writeAt(Buffer.concat([frames, zerosAfter(frames, frames.length, context)]), 0)
      file.datasyncNow()
      file.path = join(dir, name.name)
      disk.rename(path, file.path)
      disk.syncDirectoryNow(dir)
    } catch (error) {
      file.close()
      throw error
    }
    return new OpenSegment(context, name, file, 'durable', frames.length)
  }

  /** Creates a later segment. The caller holds the lock of the previous one. */
  static async next(context: SegmentContext, name: SegmentName): Promise<OpenSegment> {
    const path = join(context.dir, `${name.sequence}.tmp`)
    const file = await context.disk.openAsync(path, 'replace')
    try {
      context.lock?.add(name.sequence, path)
    } catch (error) {
      file.close()
      throw error
    }
    return new OpenSegment(context, name, file, 'temporary')
  }

  /** Reopens the last segment after a replay. A torn write is truncated, after the whole file has been copied. */
  static last(context: SegmentContext, { segment, offset, isTorn }: Omit<ReplayedTail, 'crc'>): OpenSegment {
    const path = join(context.dir, segment.name)
    if (isTorn) keepCopy(context.disk, path, path + BROKEN_SUFFIX)
    const file = context.disk.open(path, 'write')
    if (isTorn) file.truncate(offset)
    // A killed process may have left writes that are only in the page cache.
    file.datasyncNow()
    return new OpenSegment(context, segment, file, 'durable', offset)
  }

  /** The size of the frames, without the zeros after them. */
  get sizeBytes(): number {
    return this.#offset
  }

  get isTemporary(): boolean {
    return this.#nameState === 'temporary'
  }

  /**
   * Writes frames, if there are any. If a few extend past the preallocated zeros, the same call appends more zeros.
   *
   * @see DiskFile.writeAsync
   */
  async write(frames: Uint8Array, isSynced: boolean): Promise<number> {
    const end = this.#offset + frames.length
    const chunks = frames.length === 0 ? [] : [frames]
    if (end > this.#zeroedTo) chunks.push(zerosAfter(frames, end, this.#context))
    const writeMs = await this.#file.writeAsync(chunks, this.#offset, isSynced)
    this.#zeroedTo = Math.max(this.#zeroedTo, end + (chunks[1]?.length ?? 0))
    this.#offset = end
    return writeMs
  }

  /** Truncates the zeros after the last frame. */
  async end(): Promise<void> {
    if (this.#zeroedTo > this.#offset) await this.#file.truncateAsync(this.#offset)
  }

  async makeNameDurable(): Promise<void> {
    const { disk, dir, lock } = this.#context
    const path = join(dir, this.name.name)
    await disk.renameAsync(this.#file.path, path)
    this.#file.path = path
    lock?.releaseBefore(this.name.sequence - 1)
    await disk.syncDirectory(dir)
    this.#nameState = 'durable'
  }

  /**
   * Closes a full segment. A restart seldom reads it, so its pages would only crowd the database out of the page
   * cache. The next segment reuses them, which in a virtual machine is much cheaper than touching new memory.
   */
  retire(): void {
    this.#file.evict()
    this.close()
  }

  close(): void {
    this.#file.close()
  }
}

/** The zeros to preallocate after `frames`, which end at the offset `end`. */
function zerosAfter(frames: Uint8Array, end: number, { bytesMax }: SegmentContext): Uint8Array {
  const zerosEnd = Math.min(Math.ceil(end / ZEROS.length) * ZEROS.length, bytesMax)
  return ZEROS.subarray(0, frames.length >= LARGE_WRITE_BYTES ? 0 : Math.max(0, zerosEnd - end))
}

function keepCopy(disk: Disk, from: string, to: string): void {
  try {
    disk.writeFile(to, disk.readFile(from))
  } catch (error) {
    if (!isDiskFull(error)) throw error
    // The copy is only for diagnosis, so a full disk must not prevent the member from starting.
    if (disk.exists(to)) disk.unlink(to)
  }
}
