/**
 * Validates a data file's meta pages before LMDB opens it. LMDB maps the file and trusts its content, so a foreign or truncated
 * file would crash the process.
 *
 *     offset  size     meta page (0 and 1), little-endian
 *      0   24 bytes   page header: its number at 0, its kind at 18
 *     24    4 bytes   magic 0xBEEFC0DE
 *     28    4 bytes   version, 2 in the low 16 bits
 *     48    4 bytes   page size
 *     52    2 bytes   flags
 *     88    8 bytes   root page of the free list, all ones if empty
 *    136    8 bytes   root page of the main table, all ones if empty
 *    144    8 bytes   last page ever used
 *    152    8 bytes   transaction id; the page with the higher one is current
 *
 * A bbolt file, as etcd writes it, has the magic 0xED0CDAED at offset 16.
 */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import {
  closeSync,
  existsSync,
  fstatSync,
  fsync,
  fsyncSync,
  openSync,
  readSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { isDiskFull, systemDisk } from '@etcd-ts/platform'
import { BackendError } from './error.ts'

const BBOLT_MAGIC = 0xed0cdaed
const BBOLT_MAGIC_AT = 16
const LMDB_MAGIC = 0xbeefc0de
const LMDB_VERSION = 2
const MAGIC_AT = 24
const VERSION_AT = 28
const PAGE_SIZE_AT = 48
const ROOT_AT = 136
const TRANSACTION_AT = 152
const HEAD_BYTES = 160
const NO_PAGE = 0xffff_ffff_ffff_ffffn
const PAGE_BYTES_MIN = 512
const PAGE_BYTES_MAX = 65_536
/** Slightly larger than the lock file that LMDB would create. */
const LOCK_BYTES = 16_384
export const FILE_MODE = 0o600

export function lockFileOf(path: string): string {
  return `${path}-lock`
}

/**
 * Creates and allocates the lock file for the data file at `path`, unless it exists. LMDB would map a sparse file,
 * and touching that on a full disk would crash the process.
 *
 * @throws a file system error if the disk is full
 */
export function reserveLockFile(path: string): void {
  const lockFile = lockFileOf(path)
  try {
    writeFileSync(lockFile, new Uint8Array(LOCK_BYTES), { flag: 'wx', mode: FILE_MODE })
  } catch (error) {
    if (!isDiskFull(error)) return // it exists, or LMDB will report the error
    rmSync(lockFile, { force: true })
    throw error
  }
}

/**
 * Checks that the file at `path` can grow by `bytes`. A copy that filled the disk would take the running member down.
 *
 * @throws an error with the code `ENOSPC`
 */
export function checkRoom(path: string, bytes: number): void {
  if (systemDisk.space(dirname(path)).freeBytes >= bytes) return
  const message = `ENOSPC: no space left on device for ${path}; a copy of the database needs room beside the original`
  throw Object.assign(new Error(message), { code: 'ENOSPC' })
}

export function temporaryFileOf(path: string): string {
  return `${path}.tmp.defragment`
}

/** Removes the leftovers of interrupted defragmentations of `path`. Its directory must exist. */
export function removeTemporaryFiles(path: string): void {
  const dir = dirname(path)
  const prefix = `${basename(path)}.tmp.`
  for (const name of readdirSync(dir)) {
    if (name.startsWith(prefix)) rmSync(join(dir, name), { force: true })
  }
}

/** Removes orphaned lock files, which a crash during the installation or deletion of a data file leaves behind. */
export function removeStrayLocks(path: string): void {
  const dir = dirname(path)
  const names = readdirSync(dir)
  const files = new Set(names)
  for (const name of names) {
    const [, file] = /^(.*)-lock$/.exec(name) ?? []
    if (file === undefined || files.has(file) || name === lockFileOf(basename(path))) continue
    rmSync(join(dir, name), { force: true })
  }
}

interface Head {
  readonly pageSize: number
  readonly rootPage: bigint
  readonly transaction: bigint
}

function readHead(file: number, at: number): Head | 'bbolt' | undefined {
  const bytes = Buffer.alloc(HEAD_BYTES)
  if (readSync(file, bytes, 0, HEAD_BYTES, at) < HEAD_BYTES) return undefined
  if (bytes.readUInt32LE(BBOLT_MAGIC_AT) === BBOLT_MAGIC) return 'bbolt'
  if (bytes.readUInt32LE(MAGIC_AT) !== LMDB_MAGIC || bytes.readUInt16LE(VERSION_AT) !== LMDB_VERSION) {
    return undefined
  }
  return {
    pageSize: bytes.readUInt32LE(PAGE_SIZE_AT),
    rootPage: bytes.readBigUInt64LE(ROOT_AT),
    transaction: bytes.readBigUInt64LE(TRANSACTION_AT),
  }
}

/**
 * Checks that LMDB can open the data file at `path`. A missing or empty file is fine.
 *
 * @throws BackendError `bboltFile`, `foreignFile`, `corruptFile`
 */
export function checkDataFile(path: string): void {
  if (!existsSync(path)) return
  const file = openSync(path, 'r')
  try {
    const sizeBytes = fstatSync(file).size
    if (sizeBytes === 0) return
    const first = readHead(file, 0)
    if (first === 'bbolt') {
      throw new BackendError('bboltFile', `${path} is a database of etcd (bbolt), not of etcd-ts`)
    }
    if (first === undefined)
      throw new BackendError('foreignFile', `${path} is not a database of etcd-ts or etcd`)
    const { pageSize } = first
    const isPageSize =
      pageSize >= PAGE_BYTES_MIN && pageSize <= PAGE_BYTES_MAX && (pageSize & (pageSize - 1)) === 0
    const second = isPageSize ? readHead(file, pageSize) : undefined
    if (second === undefined || second === 'bbolt' || second.pageSize !== pageSize) {
      throw new BackendError('corruptFile', `${path} is corrupt: its meta pages are inconsistent`)
    }
    const newest = second.transaction > first.transaction ? second : first
    const pages = BigInt(Math.floor(sizeBytes / pageSize))
    const isCutOff = newest.rootPage !== NO_PAGE && newest.rootPage >= pages
    if (isCutOff || newest.rootPage === 0n) {
      throw new BackendError(
        'corruptFile',
        `${path} is corrupt: the file ends at byte ${sizeBytes}, before its root page`,
      )
    }
  } finally {
    closeSync(file)
  }
}

export async function syncPath(path: string): Promise<void> {
  // Not with a FileHandle: Yarn's Plug'n'Play replaces that class with one that cannot sync.
  const file = openSync(path, 'r')
  try {
    await promisify(fsync)(file)
  } finally {
    closeSync(file)
  }
}

export function syncPathNow(path: string): void {
  const file = openSync(path, 'r')
  try {
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}
