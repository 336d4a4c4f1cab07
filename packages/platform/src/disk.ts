import { dirname } from 'node:path'

/**
 * The program's access to files. A simulation passes a disk in memory.
 *
 * Reads and writes go to the operating system's page cache and return at once. What was written survives a loss of power
 * only after `datasync` of the file, and a name only after `syncDirectory` of its folder. Both come in two forms: one
 * returns a promise and keeps the calling thread free, the other blocks and is meant for start-up and tools.
 *
 * A call that fails throws (or rejects with) an `Error` whose `code` is the system's name of the reason, such as
 * `ENOENT`, `ENOSPC` or `EIO`, and whose text also names the call and the file. What a failed `datasync` left on the disk is
 * unknown and a second call proves nothing: the caller that relied on it must stop.
 */
export interface Disk {
  /**
   * Opens a file.
   *
   * `read` and `write` open an existing file. `create` makes an empty one and fails with `EEXIST` if there is one already.
   * `replace` makes an empty one in either case. Every mode but `read` allows reading and writing.
   *
   * @param permissions of a new file; default: 0o600
   */
  open(path: string, mode: OpenMode, permissions?: number): DiskFile
  /** Returns the whole content of a file. The caller owns the bytes. */
  readFile(path: string): Uint8Array
  /** Writes a whole file, in place of an old one if there is one. */
  writeFile(path: string, bytes: Uint8Array, permissions?: number): void
  /** Returns what is at `path`, or undefined if there is nothing. */
  stat(path: string): FileStat | undefined
  exists(path: string): boolean
  /** Returns the names in a folder, in ascending order. */
  list(path: string): string[]
  /** Makes a folder and any missing folders above it, all with `permissions` (default: 0o700). */
  makeDirectory(path: string, permissions?: number): void
  /** Removes an empty folder. */
  removeDirectory(path: string): void
  /** Moves a file or folder, and replaces a file or empty folder that has the new name. */
  rename(from: string, to: string): void
  unlink(path: string): void
  /** Sets the permission bits. */
  chmod(path: string, permissions: number): void
  /** Resolves when a loss of power cannot undo any change of a name in the folder that was made before the call. */
  syncDirectory(path: string): Promise<void>
  /** Does the same as `syncDirectory`, but blocks. */
  syncDirectoryNow(path: string): void
  /**
   * Reserves a folder for this process, until `release` or until the process ends in any way.
   *
   * @throws DirectoryInUseError while another live process, or this one, holds it
   */
  lockDirectory(path: string): DirectoryLock
  /**
   * Takes the kernel's lock on an existing file, until `release` or until the process ends in any way. The lock stays with the
   * file if that is renamed.
   *
   * @returns undefined while another process, or this one, has a conflicting lock
   */
  lockFile(path: string, kind: FileLockKind): DirectoryLock | undefined
}

export interface FileLockKind {
  /**
   * Linux has two kinds of locks that do not see each other: those of flock(2), and the open file description locks of fcntl(2).
   * Where the second kind does not exist, as on macOS, it means the first.
   */
  readonly call: 'fcntl' | 'flock'
  /** A shared lock conflicts only with an exclusive one, and needs no permission to write. */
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
  /** Names the file in errors. A caller that moves the open file sets the new path. */
  path: string
  size(): number
  /** Reads from `position` into `out`. @returns the number of bytes read: fewer than `out` holds only at the end of the file */
  readAt(out: Uint8Array, position: number): number
  /** Writes all of `bytes`. The caller may change them afterwards. */
  writeAt(bytes: Uint8Array, position: number): void
  /** Writes several pieces one after another, with one system call. */
  writeManyAt(chunks: readonly Uint8Array[], position: number): void
  truncate(sizeBytes: number): void
  /** Resolves when the file's size and everything written before the call survive a loss of power. */
  datasync(): Promise<void>
  /** Does the same as `datasync`, but blocks. */
  datasyncNow(): void
  /** Closes the file, after any `datasync` that is still running. A second call does nothing. */
  close(): void
}

export interface DirectoryLock {
  /** Gives the directory or file up. A second call does nothing. */
  release(): void
}

/** Another process, or this one, has reserved the folder. */
export class DirectoryInUseError extends Error {
  override readonly name = 'DirectoryInUseError'
  readonly path: string
  /** Whether the holder is this process itself. */
  readonly isOwn: boolean

  /** @param holder names the process that has the folder, for the message */
  constructor(path: string, holder: string, isOwn = false) {
    super(`directory ${path} is in use by ${holder}`)
    this.path = path
    this.isOwn = isOwn
  }
}

/** Returns the `code` of a file system error (`ENOENT`, ...), or undefined for any other value. */
export function errorCode(error: unknown): string | undefined {
  // In tests of Jest, the errors of the file system are no instances of Error.
  if (typeof error !== 'object' || error === null || !('code' in error)) return undefined
  return typeof error.code === 'string' ? error.code : undefined
}

/**
 * Adds the path to the error of a call that was made with a descriptor, in Node's own form: `EIO: i/o error, fsync '/a/b'`.
 */
export function withPath(error: unknown, path: string): unknown {
  if (!(error instanceof Error) || errorCode(error) === undefined || 'path' in error) return error
  return Object.assign(error, { path, message: `${error.message} '${path}'` })
}

/**
 * Makes a folder and any missing folders above it, and makes all their names durable. It blocks.
 *
 * Call this before promising that a file in the folder is durable: a file is lost when a folder above it is. That includes
 * folders that exist already, because the process that made them may have ended before it synced them.
 */
export function makeDurableDirectory(disk: Disk, path: string, permissions?: number): void {
  const above = dirname(path)
  if (above === path) return
  makeDurableDirectory(disk, above, permissions)
  if (!disk.exists(path)) disk.makeDirectory(path, permissions)
  try {
    disk.syncDirectoryNow(above)
  } catch (error) {
    const code = errorCode(error)
    // If this process may not read the folder, or nobody can write to it, none of our processes has just made it.
    if (code !== 'EACCES' && code !== 'EPERM' && code !== 'EROFS' && code !== 'EINVAL') throw error
  }
}
