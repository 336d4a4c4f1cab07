import { statfsSync } from 'node:fs'
import { endianness } from 'node:os'
import type { DiskSpace } from './disk.ts'
import { callLibc } from './libc.ts'

const UNKNOWN: DiskSpace = { freeBytes: Infinity, totalBytes: Infinity }

/** A block size up to this is the unit of the counts on every file system. */
const PLAIN_BLOCK_BYTES = 4096
/** Linux's `struct statvfs` is smaller than this, and begins with the longs `f_bsize` and `f_frsize`. */
const STATVFS_BYTES = 256
const FRSIZE_AT = 8

/** @see Disk.space */
export function measureSpace(path: string): DiskSpace {
  try {
    const { blocks, bavail, bsize } = statfsSync(path)
    if (blocks === 0) return UNKNOWN
    // On Linux `bsize` is only the preferred size of a transfer. virtiofs reports 1 MiB, and counts in 4 KiB.
    const unitBytes = process.platform === 'linux' && bsize > PLAIN_BLOCK_BYTES ? fragmentBytes(path) : bsize
    // Not `bfree` for root either: it includes blocks that ext4 keeps for itself, and a reserve that depends on mount
    // options, capabilities and the user namespace.
    return { freeBytes: bavail * unitBytes, totalBytes: blocks * unitBytes }
  } catch {
    // Some FUSE file systems and sandboxes have no statfs. A write still reports a full disk.
    return UNKNOWN
  }
}

/** Returns `f_frsize`, the unit of the block counts, which Node does not report. */
export function fragmentBytes(path: string): number {
  const result = Buffer.alloc(STATVFS_BYTES)
  const errno = callLibc('statvfs', Buffer.from(`${path}\0`), result)
  if (errno !== 0) throw new Error(`statvfs '${path}' failed with errno ${errno}`)
  return Number(endianness() === 'LE' ? result.readBigUInt64LE(FRSIZE_AT) : result.readBigUInt64BE(FRSIZE_AT))
}
