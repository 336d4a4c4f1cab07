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
} from 'node:fs'
import { dirname } from 'node:path'
import { lockFile } from './disk-kernel-lock.ts'
import { lockDirectory } from './disk-lock.ts'
import { measureSpace } from './disk-space.ts'
import { type FileCall, SyncThread } from './disk-sync-thread.ts'
import {
  type DirectoryLock,
  type Disk,
  type DiskFile,
  type DiskSpace,
  type FileLockKind,
  type FileStat,
  type OpenMode,
  errorCode,
  withPath,
} from './disk.ts'
import { callLibcInBackground } from './libc.ts'

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC } = constants

/** Freeing a file's blocks takes about 0.2 ms per megabyte, so larger files are freed in the libuv pool. */
const SLOW_TO_FREE_BYTES = 1 << 20

/** Windows rejects the sync of a directory that is open for reading, with EPERM. Only `etcdctl` writes files there. */
const CAN_SYNC_DIRECTORIES = process.platform !== 'win32'

const POSIX_FADV_DONTNEED = 4

const OPEN_FLAGS = {
  read: O_RDONLY,
  write: O_RDWR,
  create: O_RDWR | O_CREAT | O_EXCL,
  replace: O_RDWR | O_CREAT | O_TRUNC,
} as const satisfies Record<OpenMode, number>

/** The real file system. Each instance has its own sync thread; members in one process can share an instance. */
export class SystemDisk implements Disk {
  readonly #syncs: SyncThread | undefined

  /**
   * @param options `isSynced: false` is for data that need not survive a power failure. It skips all syncs, and makes all
   *   changes on the calling thread. Default: true
   */
  constructor({ isSynced = true }: { readonly isSynced?: boolean } = {}) {
    if (isSynced) this.#syncs = new SyncThread()
  }

  /** Starts the sync thread, which otherwise starts with the first file that is opened for writing. */
  startSyncThread(): void {
    this.#syncs?.start()
  }

  /** Stops the sync thread. No sync may be pending. */
  async close(): Promise<void> {
    await this.#syncs?.stop()
  }

  open(path: string, mode: OpenMode, permissions = 0o600): DiskFile {
    let file: DiskFile
    try {
      file = new SystemFile(path, openSync(path, OPEN_FLAGS[mode], permissions), this.#syncs)
    } catch (error) {
      throw withPath(error, path)
    }
    if (mode !== 'read') this.#syncs?.start()
    return file
  }

  async openAsync(path: string, mode: OpenMode, permissions = 0o600): Promise<DiskFile> {
    if (this.#syncs === undefined) return this.open(path, mode, permissions)
    try {
      return new SystemFile(
        path,
        await this.offload('open', path, OPEN_FLAGS[mode], permissions),
        this.#syncs,
      )
    } catch (error) {
      throw withPath(error, path)
    }
  }

  /** Runs a call that concerns a directory on another thread. */
  protected offload(...call: FileCall): Promise<number> {
    return this.#syncs!.call(...call)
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

  space(path: string): DiskSpace {
    return measureSpace(path)
  }

  list(path: string): string[] {
    return readdirSync(path).sort()
  }

  makeDirectory(path: string, permissions = 0o700): void {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return
    // Node's recursive mkdir never returns on a file system that forbids new directories, such as /proc.
    const above = dirname(path)
    if (above !== path && !this.exists(above)) this.makeDirectory(above, permissions)
    try {
      mkdirSync(path, { mode: permissions })
    } catch (error) {
      // Members that start concurrently may race to create a common parent.
      if (errorCode(error) !== 'EEXIST' || this.stat(path)?.kind !== 'directory') throw error
    }
  }

  removeDirectory(path: string): void {
    rmdirSync(path)
  }

  rename(from: string, to: string): void {
    renameSync(from, to)
  }

  async renameAsync(from: string, to: string): Promise<void> {
    if (this.#syncs === undefined) this.rename(from, to)
    else await this.offload('rename', from, to)
  }

  unlink(path: string): void {
    const free = holdBlocks(path)
    try {
      unlinkSync(path)
    } finally {
      free?.()
    }
  }

  async unlinkAsync(path: string): Promise<void> {
    if (this.#syncs === undefined) return this.unlink(path)
    const free = holdBlocks(path)
    await this.offload('unlink', path).finally(free)
  }

  chmod(path: string, permissions: number): void {
    chmodSync(path, permissions)
  }

  async syncDirectory(path: string): Promise<void> {
    if (this.#syncs === undefined || !CAN_SYNC_DIRECTORIES) return
    const descriptor = openSync(path, O_RDONLY)
    try {
      await this.offload('fsync', descriptor)
    } catch (error) {
      throw withPath(error, path)
    } finally {
      closeSync(descriptor)
    }
  }

  syncDirectoryNow(path: string): void {
    if (this.#syncs === undefined || !CAN_SYNC_DIRECTORIES) return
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

/** Keeps a large file open, because its blocks are freed with its last descriptor. @returns a function that closes it */
function holdBlocks(path: string): (() => void) | undefined {
  if (statSync(path).size < SLOW_TO_FREE_BYTES) return undefined
  try {
    const descriptor = openSync(path, O_RDONLY)
    // Nothing was written, so a close error loses nothing.
    return () => close(descriptor, () => undefined)
  } catch {
    // What an interrupted tool of another user has left behind can be removed, but not opened.
    return undefined
  }
}

/** A shared instance, for callers that do not need their own sync thread. */
export const systemDisk: Disk = new SystemDisk()

class SystemFile implements DiskFile {
  path: string
  readonly #descriptor: number
  readonly #syncs: SyncThread | undefined
  /** The calls on other threads that use the descriptor. */
  #callsRunning = 0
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
      // A write can be partial when the disk fills up. The next one then fails with the cause.
      for (let done = 0; done < bytes.length;) {
        done += writeSync(descriptor, bytes, done, bytes.length - done, position + done)
      }
    })
  }

  writeAsync(chunks: readonly Uint8Array[], position: number, isSynced: boolean): Promise<number> {
    return this.#callAsync((descriptor) => {
      if (this.#syncs !== undefined) return this.#syncs.write(descriptor, chunks, position, isSynced)
      const startMs = performance.now()
      for (const chunk of chunks) {
        this.writeAt(chunk, position)
        position += chunk.length
      }
      return performance.now() - startMs
    })
  }

  truncate(sizeBytes: number): void {
    this.#call((descriptor) => ftruncateSync(descriptor, sizeBytes))
  }

  async truncateAsync(sizeBytes: number): Promise<void> {
    if (this.#syncs === undefined) this.truncate(sizeBytes)
    else await this.#callAsync((descriptor) => this.#syncs?.call('ftruncate', descriptor, sizeBytes))
  }

  datasync(): Promise<void> {
    return this.#callAsync((descriptor) => this.#syncs?.datasync(descriptor))
  }

  async #callAsync<T>(start: (descriptor: number) => Promise<T> | T): Promise<T> {
    const done = this.#call(start)
    this.#callsRunning++
    try {
      return await done
    } catch (error) {
      throw withPath(error, this.path)
    } finally {
      this.#callEnded()
    }
  }

  evict(): void {
    if (process.platform !== 'linux' || this.#isClosed) return
    this.#callsRunning++
    callLibcInBackground('posix_fadvise', this.#descriptor, 0n, 0n, POSIX_FADV_DONTNEED)
      .finally(() => this.#callEnded())
      .catch(() => {
        // It is only advice, and concerns only pages that are already durable.
      })
  }

  /** Closing is deferred while another thread may use the descriptor, so that its number is not reused for another file. */
  #callEnded(): void {
    if (--this.#callsRunning === 0 && this.#isClosed) closeSync(this.#descriptor)
  }

  datasyncNow(): void {
    if (this.#syncs !== undefined) this.#call(fdatasyncSync)
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    if (this.#callsRunning === 0) closeSync(this.#descriptor)
  }

  /** Runs a system call on the open descriptor, and adds the path to its errors. */
  #call<T>(run: (descriptor: number) => T): T {
    if (this.#isClosed) throw Object.assign(new Error(`${this.path} is closed`), { code: 'EBADF' })
    try {
      return run(this.#descriptor)
    } catch (error) {
      throw withPath(error, this.path)
    }
  }
}
