import { constants } from 'node:os'

/**
 * The interface to the file system. Simulations inject an in-memory implementation.
 *
 * Reads and writes go through the page cache. Data survives a power failure only after `datasync` of its file, and a
 * directory entry only after `syncDirectory` of its parent.
 *
 * Any change can block for as long as the file system is frozen. A serving member therefore changes files only with the
 * methods that return a promise. The blocking forms are for startup and tools.
 *
 * A failed call throws, or rejects with, an `Error` whose `code` is the errno name, such as `ENOENT`, `ENOSPC` or
 * `EIO`, and whose message names the call and the file. After a failed `datasync` the on-disk state is unknown and a
 * retry proves nothing, so a caller that relied on it must stop.
 */
export interface Disk {
  /**
   * Opens a file.
   *
   * `read` and `write` open an existing file. `create` creates an empty file and fails with `EEXIST` if one exists.
   * `replace` creates or truncates. Every mode except `read` allows both reading and writing.
   *
   * @param permissions of a new file; default: 0o600
   */
  open(path: string, mode: OpenMode, permissions?: number): DiskFile
  openAsync(path: string, mode: OpenMode, permissions?: number): Promise<DiskFile>
  /** Returns the whole file. The caller owns the bytes. */
  readFile(path: string): Uint8Array
  /** Creates or overwrites a file. Neither atomic nor synced. */
  writeFile(path: string, bytes: Uint8Array, permissions?: number): void
  /** Returns undefined if `path` does not exist. */
  stat(path: string): FileStat | undefined
  exists(path: string): boolean
  /** Measures the file system that holds `path`. Never throws. */
  space(path: string): DiskSpace
  /** Returns the names in a directory, sorted. */
  list(path: string): string[]
  /** Creates a directory and any missing parents, all with `permissions` (default: 0o700). */
  makeDirectory(path: string, permissions?: number): void
  /** Removes an empty directory. */
  removeDirectory(path: string): void
  /** Renames a file or directory, replacing a file or empty directory at `to`. */
  rename(from: string, to: string): void
  renameAsync(from: string, to: string): Promise<void>
  unlink(path: string): void
  unlinkAsync(path: string): Promise<void>
  chmod(path: string, permissions: number): void
  /** Resolves once all earlier changes to the directory's entries are durable. */
  syncDirectory(path: string): Promise<void>
  /** The blocking form of `syncDirectory`. */
  syncDirectoryNow(path: string): void
  /**
   * Locks a directory for this process, until `release` or until the process exits or is killed.
   *
   * @throws DirectoryInUseError if a live process, including this one, holds it
   */
  lockDirectory(path: string): DirectoryLock
  /**
   * Takes a kernel lock on an existing file, until `release` or until the process exits or is killed. The lock
   * follows the file across renames.
   *
   * @returns undefined if any process, including this one, holds a conflicting lock
   */
  lockFile(path: string, kind: FileLockKind): DirectoryLock | undefined
}

/** The figures of `df`. Both are Infinity if the file system does not report them. */
export interface DiskSpace {
  /** Excludes the blocks that are reserved for root. A user's disk quota may leave less. */
  readonly freeBytes: number
  readonly totalBytes: number
}

export interface FileLockKind {
  /**
   * Linux has two independent kinds of locks: flock(2), and the open file description locks of fcntl(2). Where the
   * latter do not exist, as on macOS, `fcntl` falls back to `flock`.
   */
  readonly call: 'fcntl' | 'flock'
  /** A shared lock conflicts only with an exclusive one, and needs no write permission. */
  readonly isShared: boolean
}

export type OpenMode = 'read' | 'write' | 'create' | 'replace'

export interface FileStat {
  readonly kind: 'file' | 'directory' | 'other'
  readonly sizeBytes: number
  /** The permission bits, such as 0o700. */
  readonly permissions: number
}

/** An open file. Positions and sizes are in bytes. */
export interface DiskFile {
  /** Used in error messages. A caller that renames the open file should update it. */
  path: string
  size(): number
  /** Reads from `position` into `out`. @returns the number of bytes read, which is short only at the end of the file */
  readAt(out: Uint8Array, position: number): number
  /** Writes all of `bytes`. The caller may reuse the buffer afterwards. */
  writeAt(bytes: Uint8Array, position: number): void
  /**
   * Writes the chunks contiguously. They must not change until it has finished.
   *
   * @param isSynced whether a `datasync` follows a successful write, which saves a round trip to the disk's thread
   * @returns the milliseconds that the write took, without the sync
   */
  writeAsync(chunks: readonly Uint8Array[], position: number, isSynced: boolean): Promise<number>
  truncate(sizeBytes: number): void
  truncateAsync(sizeBytes: number): Promise<void>
  /** Resolves once the file's size and all earlier writes are durable. */
  datasync(): Promise<void>
  /** The blocking form of `datasync`. */
  datasyncNow(): void
  /** Advises the kernel to drop the file's synced pages from the page cache. It does so in the background, if at all. */
  evict(): void
  /** Closes the file once any pending call has finished. Idempotent. */
  close(): void
}

export interface DirectoryLock {
  /** Idempotent. */
  release(): void
}

export class DirectoryInUseError extends Error {
  override readonly name = 'DirectoryInUseError'
  readonly path: string
  /** Whether the holder is this process itself. */
  readonly isOwn: boolean

  constructor(path: string, holder: string, isOwn = false) {
    super(`directory ${path} is in use by ${holder}`)
    this.path = path
    this.isOwn = isOwn
  }
}

/** Returns the `code` of a file system error (`ENOENT`, ...), or undefined for any other value. */
export function errorCode(error: unknown): string | undefined {
  // Avoid `instanceof Error`: under Jest, file system errors come from another realm.
  if (typeof error !== 'object' || error === null || !('code' in error)) return undefined
  if (error.code === UNNAMED_EDQUOT || ('errno' in error && error.errno === -constants.errno.EDQUOT))
    return 'EDQUOT'
  return typeof error.code === 'string' ? error.code : undefined
}

/** libuv has no name for EDQUOT, so Node uses this as its code, or `UNKNOWN` after some synchronous calls. */
const UNNAMED_EDQUOT = `Unknown system error -${constants.errno.EDQUOT}`

/**
 * Whether an error, or one of its causes, reports a full disk or an exhausted disk quota, so that the call can succeed
 * later. Never true of a sync, whatever its code: the kernel may have dropped the pages that it could not write.
 */
export function isDiskFull(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false
  if (isSyncFailure(error)) return false
  const code = errorCode(error)
  return code === 'ENOSPC' || code === 'EDQUOT' || ('cause' in error && isDiskFull(error.cause))
}

export function isSyncFailure(error: unknown): boolean {
  if (typeof error !== 'object' || error === null || !('syscall' in error)) return false
  return error.syscall === 'fsync' || error.syscall === 'fdatasync'
}

/**
 * Calls `write`, first synchronously, and again for as long as it fails with a full disk (`isDiskFull`). It must be safe
 * to repeat. Rejects with any other error, or with the last one if the owner gives up.
 */
export type RetryWhileFull = <T>(write: () => T | Promise<T>) => Promise<T>

/**
 * Adds the path to the error of a descriptor-based call, in Node's format: `EIO: i/o error, fsync '/a/b'`. Also names
 * EDQUOT.
 */
export function withPath(error: unknown, path: string): unknown {
  const code = errorCode(error)
  if (!(error instanceof Error) || code === undefined) return error
  const message =
    code === 'EDQUOT' ? error.message.replace(/^unknown[^,]*/i, 'EDQUOT: disk quota exceeded') : error.message
  const named = Object.assign(error, { code, message })
  return 'path' in error ? named : Object.assign(named, { path, message: `${message} '${path}'` })
}

/** Removes a file without blocking, unless it does not exist or a concurrent call removes it first. */
export async function removeFile(disk: Disk, path: string): Promise<void> {
  try {
    if (disk.exists(path)) await disk.unlinkAsync(path)
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error
  }
}
