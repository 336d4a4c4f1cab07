import { join } from 'node:path'
import { type Disk, type DiskFile, type RetryWhileFull, isDiskFull } from '@etcd-ts/platform'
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
  readonly retryWhileFull: RetryWhileFull | undefined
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
  #nameState: 'temporary' | 'given' | 'durable'
  #isClosed = false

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

  static next(context: SegmentContext, name: SegmentName): OpenSegment {
    const { disk, dir, lock } = context
    const path = join(dir, `${name.sequence}.tmp`)
    // Truncate only after locking: until then, the file may belong to another process.
    const file = disk.open(path, disk.exists(path) ? 'write' : 'create')
    try {
      lock?.add(name.sequence, path)
      if (file.size() > 0) file.truncate(0)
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
    return new OpenSegment(context, segment, file, 'durable', offset)
  }

  /** The size of the frames, without the zeros after them. */
  get sizeBytes(): number {
    return this.#offset
  }

  /** A closed segment is durable and is not written again. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Writes frames. If a few extend past the preallocated zeros, the same call appends more zeros. */
  write(frames: Uint8Array): void {
    const file = this.#file
    const offset = this.#offset
    const end = offset + frames.length
    const zerosEnd = Math.min(Math.ceil(end / ZEROS.length) * ZEROS.length, this.#context.bytesMax)
    if (end <= this.#zeroedTo || zerosEnd <= end || frames.length >= LARGE_WRITE_BYTES) {
      file.writeAt(frames, offset)
      this.#zeroedTo = Math.max(this.#zeroedTo, end)
    } else {
      file.writeManyAt([frames, ZEROS.subarray(0, zerosEnd - end)], offset)
      this.#zeroedTo = zerosEnd
    }
    this.#offset = end
  }

  /** Truncates the zeros after the last frame. */
  end(): void {
    if (this.#zeroedTo > this.#offset) this.#file.truncate(this.#offset)
  }

  datasync(): Promise<void> {
    return this.#file.datasync()
  }

  async makeNameDurable(): Promise<void> {
    const { retryWhileFull } = this.#context
    if (this.#nameState === 'temporary' && retryWhileFull !== undefined)
      await retryWhileFull(() => this.#giveName())
    else this.#giveName()
    if (this.#nameState !== 'given') return
    await this.#context.disk.syncDirectory(this.#context.dir)
    this.#nameState = 'durable'
  }

  /** The blocking form of `datasync` followed by `makeNameDurable`. */
  syncNow(): void {
    this.#file.datasyncNow()
    this.#giveName()
    if (this.#nameState === 'given') this.#context.disk.syncDirectoryNow(this.#context.dir)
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
    this.#isClosed = true
    this.#file.close()
  }

  #giveName(): void {
    if (this.#nameState !== 'temporary') return
    const path = join(this.#context.dir, this.name.name)
    this.#context.disk.rename(this.#file.path, path)
    this.#file.path = path
    this.#nameState = 'given'
    this.#context.lock?.releaseBefore(this.name.sequence - 1)
  }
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
