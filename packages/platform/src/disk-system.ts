import {
  chmodSync,
  close,
  closeSync,
  constants,
  existsSync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  readdirSync,
  renameSync,
  rmdirSync,
  statSync,
  unlinkSync,
  writeFileSync,
  writeSync,
  writevSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { lockFile } from './disk-kernel-lock.ts'
import { lockDirectory } from './disk-lock.ts'
import { SyncThread } from './disk-sync-thread.ts'
import {
  type DirectoryLock,
  type Disk,
  type DiskFile,
  type FileLockKind,
  type FileStat,
  type OpenMode,
  errorCode,
  withPath,
} from './disk.ts'

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC } = constants

/** Freeing the blocks of a file takes about 0.2 ms a megabyte. */
const SLOW_TO_FREE_BYTES = 1 << 20

const OPEN_FLAGS = {
  read: O_RDONLY,
  write: O_RDWR,
  create: O_RDWR | O_CREAT | O_EXCL,
  replace: O_RDWR | O_CREAT | O_TRUNC,
} as const satisfies Record<OpenMode, number>

/** The files of this machine. Each instance has its own thread for syncs; members in one process can share an instance. */
export class SystemDisk implements Disk {
  readonly #syncs: SyncThread | undefined

  /** @param options `isSynced`: false for data that need not survive a loss of power; no thread is started then. Default: true */
  constructor({ isSynced = true }: { readonly isSynced?: boolean } = {}) {
    if (isSynced) this.#syncs = new SyncThread()
  }

  /** Ends the sync thread, once nobody waits for a sync any more. */
  async close(): Promise<void> {
    await this.#syncs?.stop()
  }

  open(path: string, mode: OpenMode, permissions = 0o600): DiskFile {
    const file = new SystemFile(path, openSync(path, OPEN_FLAGS[mode], permissions), this.#syncs)
    if (mode !== 'read') this.#syncs?.start()
    return file
  }

  readFile(path: string): Uint8Array {
    try {
      return readFileSync(path)
    } catch (error) {
      throw withPath(error, path)
    }
  }

  writeFile(path: string, bytes: Uint8Array, permissions = 0o600): void {
    try {
      writeFileSync(path, bytes, { mode: permissions })
    } catch (error) {
      throw withPath(error, path)
    }
  }

  stat(path: string): FileStat | undefined {
    const found = statSync(path, { throwIfNoEntry: false })
    if (found === undefined) return undefined
    return {
      kind: found.isFile() ? 'file' : found.isDirectory() ? 'directory' : 'other',
      sizeBytes: found.size,
      permissions: found.mode & 0o7777,
    }
  }

  exists(path: string): boolean {
    return existsSync(path)
  }

  list(path: string): string[] {
    return readdirSync(path).sort()
  }

  makeDirectory(path: string, permissions = 0o700): void {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return
    // Node's recursive mkdir never returns on a file system such as /proc, where nobody can make folders.
    const above = dirname(path)
    if (above !== path && !this.exists(above)) this.makeDirectory(above, permissions)
    try {
      mkdirSync(path, { mode: permissions })
    } catch (error) {
      // Members that start together may share a directory above theirs.
      if (errorCode(error) !== 'EEXIST' || this.stat(path)?.kind !== 'directory') throw error
    }
  }

  removeDirectory(path: string): void {
    rmdirSync(path)
  }

  rename(from: string, to: string): void {
    renameSync(from, to)
  }

  unlink(path: string): void {
    if (statSync(path).size < SLOW_TO_FREE_BYTES) {
      unlinkSync(path)
      return
    }
    // The system frees a file's blocks when its last descriptor is closed. In libuv's pool that does not block this thread.
    const descriptor = openSync(path, O_RDONLY)
    unlinkSync(path)
    close(descriptor, () => {
      // The file is deleted, so an error loses nothing.
    })
  }

  chmod(path: string, permissions: number): void {
    chmodSync(path, permissions)
  }

  async syncDirectory(path: string): Promise<void> {
    if (this.#syncs === undefined) return
    const descriptor = openSync(path, O_RDONLY)
    try {
      await this.#syncs.sync(descriptor)
    } catch (error) {
      throw withPath(error, path)
    } finally {
      closeSync(descriptor)
    }
  }

  syncDirectoryNow(path: string): void {
    if (this.#syncs === undefined) return
    const descriptor = openSync(path, O_RDONLY)
    try {
      fsyncSync(descriptor)
    } catch (error) {
      throw withPath(error, path)
    } finally {
      closeSync(descriptor)
    }
  }

  lockDirectory(path: string): DirectoryLock {
    return lockDirectory(path)
  }

  lockFile(path: string, kind: FileLockKind): DirectoryLock | undefined {
    return lockFile(path, kind)
  }
}

/** The files of this machine, for callers that can share a thread for syncs. */
export const systemDisk: Disk = new SystemDisk()

class SystemFile implements DiskFile {
  path: string
  readonly #descriptor: number
  readonly #syncs: SyncThread | undefined
  #syncsRunning = 0
  #isClosed = false

  constructor(path: string, descriptor: number, syncs: SyncThread | undefined) {
    this.path = path
    this.#descriptor = descriptor
    this.#syncs = syncs
  }

  size(): number {
    return this.#call((descriptor) => fstatSync(descriptor).size)
  }

  readAt(out: Uint8Array, position: number): number {
    return this.#call((descriptor) => {
      let done = 0
      while (done < out.length) {
        const count = readSync(descriptor, out, done, out.length - done, position + done)
        if (count === 0) break
        done += count
      }
      return done
    })
  }

  writeAt(bytes: Uint8Array, position: number): void {
    this.#call((descriptor) => {
      // When the disk fills up, the system may write only a part. The next call then fails with the reason.
      for (let done = 0; done < bytes.length;) {
        done += writeSync(descriptor, bytes, done, bytes.length - done, position + done)
      }
    })
  }

  writeManyAt(chunks: readonly Uint8Array[], position: number): void {
    let lengthBytes = 0
    for (const chunk of chunks) lengthBytes += chunk.length
    const written = this.#call((descriptor) => writevSync(descriptor, chunks, position))
    if (written === lengthBytes) return
    for (let i = 0, start = 0; i < chunks.length; i++) {
      const chunk = chunks[i]!
      const done = Math.max(0, written - start)
      if (done < chunk.length) this.writeAt(chunk.subarray(done), position + start + done)
      start += chunk.length
    }
  }

  truncate(sizeBytes: number): void {
    this.#call((descriptor) => ftruncateSync(descriptor, sizeBytes))
  }

  async datasync(): Promise<void> {
    const synced = this.#call((descriptor) => this.#syncs?.datasync(descriptor))
    this.#syncsRunning++
    try {
      await synced
    } catch (error) {
      throw withPath(error, this.path)
    } finally {
      this.#syncsRunning--
      // While the sync thread may still use the descriptor, the system must not give its number to another file.
      if (this.#isClosed && this.#syncsRunning === 0) closeSync(this.#descriptor)
    }
  }

  datasyncNow(): void {
    if (this.#syncs !== undefined) this.#call(fdatasyncSync)
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    if (this.#syncsRunning === 0) closeSync(this.#descriptor)
  }

  /** Calls the system for the open file. */
  #call<T>(run: (descriptor: number) => T): T {
    if (this.#isClosed) throw Object.assign(new Error(`${this.path} is closed`), { code: 'EBADF' })
    try {
      return run(this.#descriptor)
    } catch (error) {
      throw withPath(error, this.path)
    }
  }
}
