/**
 * Validates a data file's meta pages before LMDB opens it. LMDB maps the file and trusts its content, so a foreign or truncated
 * file would crash the process.
 *
 *     offset  size     meta page (0 and 1), little-endian
 *      0   24 bytes   page header: its number at 0, its kind at 18
 *     24    4 bytes   magic 0xBEEFC0DE
 *     28    4 bytes   version, 2 in the low 16 bits
 *     48   48 bytes   the table of free pages, whose unused field is the page size; its flags are also the file's
 *     96   48 bytes   the main table, which lists the others
 *    144    8 bytes   last page ever used
 *    152    8 bytes   transaction id; the page with the higher one is current
 *
 * A bbolt file, as etcd writes it, has the magic 0xED0CDAED at offset 16.
 */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import fs, {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import {
  type Disk,
  type FileCall,
  SystemDisk,
  copyAccess,
  disableCopyOnWrite,
  errorCode,
  hasRecordLocks,
  isDiskFull,
  isOnBtrfs,
  withPath,
} from '@etcd-ts/platform'
import type { Bucket } from '../buckets.ts'
import { BackendError, corruptFile, isCorruptFile } from '../error.ts'

const { O_APPEND, O_NOFOLLOW, O_WRONLY } = constants
const BBOLT_MAGIC = 0xed0cdaed
const BBOLT_MAGIC_AT = 16
const LMDB_MAGIC = 0xbeefc0de
const LMDB_VERSION = 2
const KIND_AT = 18
const META_KIND = 8
const MAGIC_AT = 24
const VERSION_AT = 28
const MAP_SIZE_AT = 40
const PAGE_SIZE_AT = 48
const FREE_TABLE_AT = 48
const FLAGS_AT = 52
/** MDB_NOSUBDIR and MDB_INTEGERKEY. */
const OWN_FLAGS = 0x4008
/** MDB_FIXEDMAP and MDB_ENCRYPT. */
const FOREIGN_FLAGS = 0x2001
const MAIN_TABLE_AT = 96
const ROOT_AT = 136
const LAST_PAGE_AT = 144
const TRANSACTION_AT = 152
const HEAD_BYTES = 160
const NO_PAGE = 0xffff_ffff_ffff_ffffn
const PAGE_BYTES_MIN = 512
const PAGE_BYTES_MAX = 65_536
/** Slightly larger than the lock file that LMDB would create. */
const LOCK_BYTES = 16_384
export const FILE_MODE = 0o600

/**
 * The page size of new files, on every host. With larger pages, LMDB's page split can fail with MDB_PAGE_FULL
 * (OpenLDAP ITS#9806).
 */
export const PAGE_BYTES = 4096

/**
 * The row of the main table that holds the digests. Releases without checksums open their first table under this name,
 * so they refuse the file before they write to it.
 */
export const DIGESTS_KEY = Buffer.from('alarm\0')

export function tableName(bucket: Bucket, hasChecksums: boolean): string {
  return hasChecksums ? `${bucket}.3` : bucket
}

/** The key of a table's record in the main table. lmdb-js NUL-terminates the name. */
export function tableKey(bucket: Bucket, hasChecksums: boolean): Buffer {
  return Buffer.from(`${tableName(bucket, hasChecksums)}\0`)
}

export function lockFileOf(path: string): string {
  return `${path}-lock`
}

/**
 * Creates and allocates the lock file for the data file at `path`, unless that is done. LMDB would map a sparse file,
 * and touching that on a full disk would crash the process. So would touching a page that btrfs has to copy.
 *
 * @throws a file system error if the disk is full
 */
export function reserveLockFile(path: string): void {
  const lockFile = lockFileOf(path)
  try {
    // A crash can leave it empty. Appending does no harm if another process has just begun to use it.
    const isEmpty = lstatSync(lockFile, { throwIfNoEntry: false })?.size === 0
    const file = openSync(lockFile, isEmpty ? O_WRONLY | O_APPEND | O_NOFOLLOW : 'ax', FILE_MODE)
    try {
      if (isOnBtrfs(lockFile)) disableCopyOnWrite(file)
      writeFileSync(file, new Uint8Array(LOCK_BYTES))
    } finally {
      closeSync(file)
    }
    copyAccess(path, lockFile, FILE_MODE)
  } catch (error) {
    if (!isDiskFull(error)) return // it exists, or LMDB will report the error
    rmSync(lockFile, { force: true })
    throw withPath(error, lockFile)
  }
}

/**
 * On btrfs, removes the lock file of `path` unless a process uses it. An existing one may need space to be written to: it
 * may be from etcd-ts 0.1.0, a copy, or part of a snapshot. This process must not have `path` open.
 */
export function discardCopyOnWriteLock(path: string): void {
  const lockFile = lockFileOf(path)
  if (isOnBtrfs(lockFile) && !hasRecordLocks(lockFile)) rmSync(lockFile)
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

/** A file from `DataFileBuilder` looks as if this transaction had written all of it. It has no free list. */
export const BUILT_TRANSACTION = 2

/** The fields of a meta page. */
export interface Head {
  readonly pageSize: number
  /** Table records. */
  readonly freeTable: Uint8Array
  readonly mainTable: Uint8Array
  readonly lastPage: number
  readonly transaction: number
  /** Set by `recoverHead` if a meta page is lost or wrong. LMDB must then not open the file, and `freeTable` may be stale. */
  readonly isRecovered?: true
}

function readMeta(file: number, at: number, path: string): Buffer {
  const bytes = Buffer.alloc(HEAD_BYTES)
  try {
    readSync(file, bytes, 0, HEAD_BYTES, at)
  } catch (error) {
    throw errorCode(error) === 'EIO' ? corruptFile(path, 'its meta pages cannot be read') : error
  }
  return bytes
}

function isMeta(bytes: Buffer): boolean {
  return bytes.readUInt32LE(MAGIC_AT) === LMDB_MAGIC && bytes.readUInt16LE(VERSION_AT) === LMDB_VERSION
}

function isValidMeta(meta: Buffer, pageSize: number): boolean {
  return (
    isMeta(meta) &&
    meta.readUInt16LE(KIND_AT) === META_KIND &&
    meta.readUInt32LE(PAGE_SIZE_AT) === pageSize &&
    (meta.readUInt16LE(FLAGS_AT) & FOREIGN_FLAGS) === 0
  )
}

/** Returns those meta pages that are well-formed and in their own place, in a file with pages of PAGE_BYTES. */
export function survivingHeads(file: number, path: string): Head[] {
  return [0, 1].flatMap((page) => {
    try {
      const meta = readMeta(file, page * PAGE_BYTES, path)
      return isValidMeta(meta, PAGE_BYTES) && meta[0] === page ? [headOf(meta)] : []
    } catch (error) {
      if (isCorruptFile(error)) return []
      throw error
    }
  })
}

/** Validates both meta pages. @returns the newer @throws BackendError `bboltFile`, `foreignFile`, `corruptFile` */
export function newestHead(file: number, path: string): Head {
  const first = readMeta(file, 0, path)
  if (first.readUInt32LE(BBOLT_MAGIC_AT) === BBOLT_MAGIC)
    throw new BackendError('bboltFile', `${path} is a database of etcd (bbolt), not of etcd-ts`)
  if (!isMeta(first) && survivingHeads(file, path).length === 0)
    throw new BackendError('foreignFile', `${path} is not a database of etcd-ts or etcd`)
  const inconsistent = corruptFile.bind(undefined, path, 'its meta pages are inconsistent')
  const pageSize = first.readUInt32LE(PAGE_SIZE_AT)
  if (pageSize < PAGE_BYTES_MIN || pageSize > PAGE_BYTES_MAX || (pageSize & (pageSize - 1)) !== 0)
    throw inconsistent()
  const metas = [first, readMeta(file, pageSize, path)]
  const ids = metas.map((meta) => Number(meta.readBigUInt64LE(TRANSACTION_AT)))
  const transaction = Math.max(...ids)
  // LMDB writes and reads a transaction in the meta page that has its parity.
  if (
    !metas.every((meta) => isValidMeta(meta, pageSize)) ||
    ids[transaction % 2] !== transaction ||
    !Number.isSafeInteger(transaction)
  )
    throw inconsistent()
  const newest = metas[transaction % 2]!
  const root = newest.readBigUInt64LE(ROOT_AT)
  const sizeBytes = fstatSync(file).size
  if (root === 0n || (root !== NO_PAGE && root >= Math.floor(sizeBytes / pageSize)))
    throw corruptFile(path, `the file ends at byte ${sizeBytes}, before its root page`)
  return headOf(newest)
}

function headOf(meta: Buffer): Head {
  return {
    pageSize: meta.readUInt32LE(PAGE_SIZE_AT),
    freeTable: meta.subarray(FREE_TABLE_AT, MAIN_TABLE_AT),
    mainTable: meta.subarray(MAIN_TABLE_AT, LAST_PAGE_AT),
    lastPage: Number(meta.readBigUInt64LE(LAST_PAGE_AT)),
    transaction: Number(meta.readBigUInt64LE(TRANSACTION_AT)),
  }
}

/** Encodes meta page 0 or 1 of a new file. Both describe the same rows. */
export function encodeMetaPage(page: number, head: Omit<Head, 'pageSize'>): Buffer {
  const { freeTable, mainTable, lastPage, transaction } = head
  const bytes = Buffer.alloc(PAGE_BYTES)
  bytes.writeUInt8(page)
  bytes.writeUInt16LE(META_KIND, KIND_AT)
  bytes.writeUInt32LE(LMDB_MAGIC, MAGIC_AT)
  bytes.writeUInt32LE(LMDB_VERSION, VERSION_AT)
  bytes.writeUIntLE((lastPage + 1) * PAGE_BYTES, MAP_SIZE_AT, 6)
  bytes.set(freeTable, FREE_TABLE_AT)
  bytes.writeUInt32LE(PAGE_BYTES, PAGE_SIZE_AT)
  bytes.writeUInt16LE(OWN_FLAGS, FLAGS_AT)
  bytes.set(mainTable, MAIN_TABLE_AT)
  bytes.writeUIntLE(lastPage, LAST_PAGE_AT, 6)
  bytes.writeUIntLE(transaction - ((transaction + page) % 2), TRANSACTION_AT, 6)
  return bytes
}

/**
 * Changes directories in the libuv pool, where LMDB commits too, and never at the same time. `systemDisk` would cost a member
 * another thread, which may fail to start.
 */
export const lmdbDisk: Disk = new (class extends SystemDisk {
  protected override offload(...[name, ...values]: FileCall): Promise<number> {
    // Not with a FileHandle: Yarn's Plug'n'Play replaces that class with one that cannot sync.
    return (promisify(fs[name]) as (...values: unknown[]) => Promise<number>)(...values)
  }
})()
