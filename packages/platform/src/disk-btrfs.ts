import { statfsSync } from 'node:fs'
import { callLibc } from './libc.ts'

const BTRFS_SUPER_MAGIC = 0x9123683e
/** Its number includes the size of a `long`. */
const FS_IOC_SETFLAGS = process.arch === 'arm' ? 0x40046602 : 0x40086602
const FS_NOCOW_FL = 0x800000n

export function isOnBtrfs(path: string): boolean {
  try {
    return process.platform === 'linux' && statfsSync(path).type >>> 0 === BTRFS_SUPER_MAGIC
  } catch {
    return false // not every file system supports the call
  }
}

/** Asks btrfs to overwrite a file in place, like `chattr +C`. The file must still be empty. */
export function disableCopyOnWrite(descriptor: number): void {
  callLibc('ioctl', descriptor, FS_IOC_SETFLAGS, Buffer.from(BigInt64Array.of(FS_NOCOW_FL).buffer))
}
