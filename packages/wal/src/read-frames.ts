/**
 * Reads the frames of a segment through a small buffer. A repair replays the WAL in a process that has been serving,
 * where a whole segment on top of its other memory can exceed the limit of a small container.
 */
import { type Borrowed, type Disk, type DiskFile, endLoan } from '@etcd-ts/platform'
import { type FrameProblem, FrameReader } from './frame.ts'
import { SECTOR_BYTES, type TailVerdict, endOfContent, judgeTail } from './tail.ts'

export const READ_BYTES = 1 << 20

export interface FrameSink {
  /** Consumes the reader's frame, whose bytes are valid only during the call. They start at `origin` in the file. */
  take(reader: FrameReader, origin: number): void
  /** The index of the last entry or snapshot consumed. */
  lastIndex(): number
}

/** Where the valid frames of a segment end, and why. */
export interface FramesEnd {
  readonly offset: number
  readonly crc: number | undefined
  readonly problem: FrameProblem
  readonly verdict: TailVerdict
}

/**
 * Passes each valid frame to `sink`. Only a larger frame, a torn write or corruption needs more than `READ_BYTES`.
 *
 * @param crc the CRC at the end of the previous segment, if that was read
 * @throws the errors of the disk and of `sink`
 */
export function readFrames(disk: Disk, path: string, crc: number | undefined, sink: FrameSink): FramesEnd {
  const file = disk.open(path, 'read')
  try {
    const parts = new PartReader(file)
    for (let offset = 0, length = READ_BYTES; ;) {
      // `judgeTail` needs the boundaries of sectors.
      const origin = offset - (offset % SECTOR_BYTES)
      const bytes = parts.read(origin, length)
      const reader = new FrameReader(bytes, crc)
      reader.end = offset - origin
      let problem = reader.next()
      for (; problem === undefined; problem = reader.next()) sink.take(reader, origin)
      offset = origin + reader.end
      crc = reader.crc

      const isEndOfFile = bytes.length < length
      if (isEndOfFile) {
        const tail = { bytes, origin, offset: reader.end, crc, problem, lastIndex: sink.lastIndex() }
        return { offset, crc, problem, verdict: judgeTail(tail) }
      }
      const frameBytes = reader.nextFrameBytes()
      if (reader.end + frameBytes > bytes.length) length = lengthFor(frameBytes)
      else if (parts.isZeroFrom(offset)) return { offset, crc, problem, verdict: { kind: 'clean' } }
      // Only the whole rest of the file tells a torn write from corruption.
      else length = Infinity
    }
  } finally {
    file.close()
  }
}

/** The length of a read that holds a frame. Rounding up spares slowly growing frames a new buffer each. */
function lengthFor(frameBytes: number): number {
  return Math.ceil((SECTOR_BYTES + frameBytes) / READ_BYTES) * READ_BYTES
}

/** Reads into one reused buffer, because faulting in fresh memory costs as much as the read itself. */
class PartReader {
  readonly #file: DiskFile
  readonly #sizeBytes: number
  #memory = Buffer.alloc(0)

  constructor(file: DiskFile) {
    this.#file = file
    this.#sizeBytes = file.size()
  }

  /** @returns `length` bytes, or fewer at the end of the file. They are valid until the next call of any method */
  read(position: number, length: number): Borrowed {
    endLoan(this.#memory)
    const size = Math.min(length, this.#sizeBytes - position)
    if (size > this.#memory.length) this.#memory = Buffer.allocUnsafeSlow(size)
    return this.#memory.subarray(0, this.#file.readAt(this.#memory.subarray(0, size), position))
  }

  isZeroFrom(position: number): boolean {
    for (let at = position; at < this.#sizeBytes; at += READ_BYTES) {
      if (endOfContent(this.read(at, READ_BYTES), 0) > 0) return false
    }
    return true
  }
}
