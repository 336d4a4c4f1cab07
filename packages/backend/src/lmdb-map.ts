/**
 * Chooses how much address space an LMDB file gets. The map costs no memory, but the file must never outgrow it: the library would
 * map it again under the feet of other threads, and it ends the process with a segmentation fault when a mapping fails.
 */
// oxlint-disable-next-line no-restricted-imports -- these files describe the process, not a disk
import { readFileSync } from 'node:fs'
import { processLimit } from '@etcd-ts/platform'
import { BackendError } from './error.ts'

const MIB = 1024 * 1024
const MAP_BYTES_MAX = 2 ** 40
/** Left to Node, if possible, for its heap, its buffers and the threads that start later. */
const RESERVED_BYTES = 1024 * MIB
/** Always left to Node. It is enough beside a copy: Node has grown by then, and the original is unmapped soon. */
const RESERVED_BYTES_MIN = 384 * MIB
/** A file gets this part of the free address space without needing it. */
const SPARE_SHARE = 1 / 8
/** A file beyond its capacity still needs pages: for writes in flight, and for the deletions and compactions that shrink it. */
const HEADROOM_BYTES = 64 * MIB
const CAPACITY_SHARE = 0.75

export interface MapNeeds {
  /** The current size of the file. */
  readonly fileBytes: number
  /** The size that it should be able to reach. */
  readonly wantedBytes: number
  /** Whether a copy of the file must fit beside it later. False for the copy itself, and for what is only read. */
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

/** Returns the size up to which a file with such a map should accept new data. */
export function capacityOf(mapBytes: number): number {
  return Math.floor((mapBytes - HEADROOM_BYTES) * CAPACITY_SHARE)
}

/** Makes the error for something that needs at least `missingBytes` more address space. */
export function noAddressSpace(purpose: string, missingBytes: number): BackendError {
  return new BackendError(
    'noAddressSpace',
    `not enough address space ${purpose}: at least ${Math.ceil(missingBytes / MIB)} MiB more is needed; ` +
      'raise the limit on virtual memory (ulimit -v, LimitAS)',
  )
}

/**
 * Returns the size in bytes of the largest mapping that this process can make now. It is limited by `ulimit -v` and by the width
 * of the kernel's addresses, which is 39 bits on many ARM boards. Infinity where the system does not tell: only Linux does.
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

/** @param maps the text of /proc/PID/maps. The stack is at the top of the addresses that a process can use. */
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
