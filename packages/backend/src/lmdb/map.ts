/**
 * Sizes the memory map of an LMDB file. A map costs address space, not memory. The file must never outgrow it:
 * lmdb-js would remap it while other threads are reading, and it segfaults if a mapping fails.
 */
// oxlint-disable-next-line no-restricted-imports -- these files describe the process, not a disk
import { readFileSync } from 'node:fs'
import { processLimit } from '@etcd-ts/platform'
import { BackendError } from '../error.ts'

const MIB = 1024 * 1024
const MAP_BYTES_MAX = 2 ** 40
/** Address space left to Node, if possible, for its heap, buffers and threads that start later. */
const RESERVED_BYTES = 2048 * MIB
/**
 * Address space that is always left to Node. It suffices while a copy is mapped, because Node has reached its working
 * size by then and the original is unmapped soon.
 */
const RESERVED_BYTES_MIN = 832 * MIB
/** The share of free address space that a file gets even if it does not need it. */
const SPARE_SHARE = 1 / 8
/**
 * A file at its capacity still needs pages for in-flight writes, and for the deletions and compactions that shrink
 * it.
 */
const HEADROOM_BYTES = 64 * MIB
const CAPACITY_SHARE = 0.75

export interface MapNeeds {
  /** The current size of the file. */
  readonly fileBytes: number
  /** The size to which the file should be able to grow. */
  readonly wantedBytes: number
  /** Whether there must be room to map a copy of the file later. False for the copy itself and for read-only files. */
  readonly leavesRoomForCopy: boolean
}

/**
 * Returns the size of the map in bytes. Its `capacityOf` is less than `wantedBytes` if address space is short.
 *
 * @throws BackendError `noAddressSpace` if not even the file fits
 */
export function chooseMapBytes(path: string, needs: MapNeeds, freeBytes = freeAddressSpace()): number {
  const { fileBytes, wantedBytes, leavesRoomForCopy } = needs
  const leastBytes = fileBytes + 2 * HEADROOM_BYTES
  const missingBytes = leastBytes + RESERVED_BYTES_MIN - freeBytes
  if (missingBytes > 0) throw noAddressSpace(`to map ${path}`, missingBytes)
  const usableBytes = freeBytes - (leavesRoomForCopy ? RESERVED_BYTES : RESERVED_BYTES_MIN)
  const neededBytes = Math.max(wantedBytes, fileBytes) / CAPACITY_SHARE + HEADROOM_BYTES
  const grantedBytes = Math.min(neededBytes, leavesRoomForCopy ? usableBytes / 2 : usableBytes)
  const bytes = Math.min(MAP_BYTES_MAX, Math.max(grantedBytes, SPARE_SHARE * usableBytes))
  return Math.ceil(Math.max(bytes, leastBytes) / MIB) * MIB
}

/** Returns the file size up to which a map of `mapBytes` should accept new data. */
export function capacityOf(mapBytes: number): number {
  return Math.floor((mapBytes - HEADROOM_BYTES) * CAPACITY_SHARE)
}

export function noAddressSpace(purpose: string, missingBytes: number): BackendError {
  return new BackendError(
    'noAddressSpace',
    `not enough address space ${purpose}: at least ${Math.ceil(missingBytes / MIB)} MiB more is needed; ` +
      'raise the limit on virtual memory (ulimit -v, LimitAS)',
  )
}

/**
 * Returns the size in bytes of the largest mapping that this process could create now. It is limited by `ulimit -v`
 * and by the kernel's virtual address width, which is 39 bits on many ARM boards. Infinity on systems other than
 * Linux.
 */
export function freeAddressSpace(): number {
  try {
    return Math.min(belowLimit(), largestGap(readFileSync('/proc/self/maps', 'latin1')))
  } catch {
    return Infinity
  }
}

function belowLimit(): number {
  const limit = processLimit('address space')
  if (limit === Infinity) return Infinity
  const [, usedKib = 0] = /^VmSize:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1')) ?? []
  return limit - Number(usedKib) * 1024
}

/** @param maps the content of /proc/PID/maps, in which the stack marks the top of the usable address range */
export function largestGap(maps: string): number {
  let largest = 0
  let previousEnd = 0
  for (const [line, start, end] of maps.matchAll(/^([0-9a-f]+)-([0-9a-f]+) .*/gm)) {
    largest = Math.max(largest, parseInt(start!, 16) - previousEnd)
    previousEnd = parseInt(end!, 16)
    if (line.endsWith(' [stack]')) break
  }
  return largest
}
