import { basename, dirname, resolve } from 'node:path/posix'
import {
  type Clock,
  DirectoryInUseError,
  type DirectoryLock,
  type Disk,
  type DiskFile,
  type DiskSpace,
  type FileLockKind,
  type FileStat,
  type OpenMode,
  type Random,
} from '@etcd-ts/platform'

/** The unit of atomic writes. */
const SECTOR_BYTES = 512

/** The simulated process or machine has crashed, so the call had no effect. */
export class SimCrashError extends Error {
  override readonly name = 'SimCrashError'
  /** To the code that made the call, it is a failure of the disk and not a bug. */
  readonly code = 'EIO'
}

/** A disk operation, as passed to fault injection. */
export interface SimDiskCall {
  /** 1 for the first call of this process. */
  readonly number: number
  readonly operation: SimDiskOperation
  readonly path: string
}

export type SimDiskOperation =
  | 'open'
  | 'read'
  | 'write'
  | 'truncate'
  | 'datasync'
  | 'syncDirectory'
  | 'makeDirectory'
  | 'removeDirectory'
  | 'rename'
  | 'unlink'
  | 'chmod'

/** The `syscall` of an error tells a failed sync from a full disk. */
const SYNC_CALLS: Partial<Record<SimDiskOperation, string>> = {
  datasync: 'fdatasync',
  syncDirectory: 'fsync',
}

export type SimDiskFault =
  /** The operation fails. A write has written `doneBytes`; other operations have no effect. */
  | {
      readonly code: 'EIO' | 'ENOSPC' | 'EDQUOT' | 'EACCES' | 'EMFILE' | 'EROFS'
      readonly doneBytes?: number
    }
  /** The sync takes this long. */
  | { readonly latencyMs: number }
  /** The sync reports success without making anything durable. */
  | { readonly lies: true }
  /** An asynchronous sync reports success immediately, but takes effect this much later. */
  | { readonly earlyMs: number }

export interface SimDiskOptions {
  /** Needed for faults with latency. */
  readonly clock?: Clock
  /** The total size limit of all files. Default: unlimited. */
  readonly capacityBytes?: number
}

export interface SimCrashOptions {
  /** Whether sector writes may tear: the bytes being changed may end up partly new, or arbitrary. */
  readonly garbage?: boolean
}

interface DirtySector {
  /** The sector's contents at its last sync. */
  old: Uint8Array
  changedAt: number
}

class SimInode {
  bytes = new Uint8Array(0)
  size = 0
  durableSize = 0
  /** The value of `changes` that the newest completed sync has covered. */
  durableChanges = 0
  permissions: number
  /** Sectors written since they were synced. */
  readonly dirty = new Map<number, DirtySector>()
  changes = 0

  constructor(permissions: number) {
    this.permissions = permissions
  }
}

class SimFolder {
  permissions: number
  names = new Map<string, SimNode>()
  /** The directory entries that survive a power loss. */
  durableNames = new Map<string, SimNode>()

  constructor(permissions: number) {
    this.permissions = permissions
  }
}

type SimNode = SimInode | SimFolder

/** The directory entries that one call created, renamed or removed. A power loss keeps all of them or none. */
type NameChange = readonly (readonly [folder: SimFolder, name: string, node: SimNode | undefined])[]

/** The state that survives a process. */
interface SimMachine {
  readonly root: SimFolder
  unsyncedNames: NameChange[]
  usedBytes: number
  readonly locks: Map<string, SimDisk>
  readonly fileLocks: Set<FileLockKind & { readonly file: SimInode; readonly holder: SimDisk }>
}

/**
 * An in-memory disk with the crash behaviour of a real one.
 *
 * A write is volatile until its file is synced. After a power loss, each 512-byte sector written since then holds the
 * new bytes or the old ones; with `garbage`, also a prefix of the new bytes or random data. Bytes that the write did
 * not change are never affected. A file's size is volatile too, and so is each change to a directory until that
 * directory is synced. A process exit loses nothing.
 *
 * An instance is one process's view of the disk. `crash` and `kill` terminate that process and return the next one's
 * view; every later call on the old view throws `SimCrashError`. The outcome is determined by the seed and the
 * sequence of calls.
 */
export class SimDisk implements Disk {
  readonly #machine: SimMachine
  readonly #options: SimDiskOptions
  #isDead = false
  #calls = 0
  #crashAtCall = Infinity
  #faultFor: ((call: SimDiskCall) => SimDiskFault | undefined) | undefined

  constructor(options: SimDiskOptions = {}, machine: SimMachine = newMachine()) {
    this.#options = options
    this.#machine = machine
  }

  /** How many calls this process has made, failed ones included. */
  get calls(): number {
    return this.#calls
  }

  /** The total size of all files. */
  get usedBytes(): number {
    return this.#machine.usedBytes
  }

  /**
   * Crashes the process at its `call`-th call (1-based). The call has whatever effect it would have had, and then
   * throws.
   */
  crashAtCall(call: number): void {
    this.#crashAtCall = call
  }

  /** Consults `faultFor` on every call. It returns undefined for no fault. */
  injectFaults(faultFor: ((call: SimDiskCall) => SimDiskFault | undefined) | undefined): void {
    this.#faultFor = faultFor
  }

  /**
   * Simulates SIGKILL.
   * @returns the next process's view of the disk
   */
  kill(): SimDisk {
    this.#isDead = true
    for (const [path, holder] of this.#machine.locks) if (holder === this) this.#machine.locks.delete(path)
    for (const lock of this.#machine.fileLocks) if (lock.holder === this) this.#machine.fileLocks.delete(lock)
    return new SimDisk(this.#options, this.#machine)
  }

  /**
   * Simulates a power loss.
   * @returns the disk after the reboot
   */
  crash(random: Random, options: SimCrashOptions = {}): SimDisk {
    const machine = this.#machine
    for (const change of machine.unsyncedNames) {
      if (random.below(2) === 0) makeDurable(change)
    }
    machine.unsyncedNames = []
    machine.usedBytes = 0
    const seen = new Set<SimNode>()
    const visit = (node: SimNode): void => {
      if (seen.has(node)) return
      seen.add(node)
      if (node instanceof SimFolder) {
        node.names = new Map(node.durableNames)
        for (const child of node.names.values()) visit(child)
      } else {
        loseSectors(node, random, options.garbage === true)
        machine.usedBytes += node.size
      }
    }
    visit(machine.root)
    return this.kill()
  }

  /** Returns another disk with only what has been synced: the least that a power loss would leave. */
  durableCopy(): SimDisk {
    const copy = new SimDisk(this.#options)
    const visit = (from: SimFolder, to: SimFolder): SimFolder => {
      for (const [name, node] of from.durableNames) {
        const child =
          node instanceof SimFolder ? visit(node, new SimFolder(node.permissions)) : durablePartOf(node)
        if (child instanceof SimInode) copy.#machine.usedBytes += child.size
        to.names.set(name, child)
        to.durableNames.set(name, child)
      }
      return to
    }
    visit(this.#machine.root, copy.#machine.root)
    return copy
  }

  /** Corrupts a byte at rest, like bit rot. It does not count as a write. */
  damage(path: string, position: number, change: (byte: number) => number): void {
    const inode = this.#file(path)
    if (position >= inode.size) throw new RangeError(`${path} has no byte ${position}`)
    inode.bytes[position] = change(inode.bytes[position]!)
    const dirty = inode.dirty.get(Math.floor(position / SECTOR_BYTES))
    if (dirty !== undefined) dirty.old[position % SECTOR_BYTES] = change(dirty.old[position % SECTOR_BYTES]!)
  }

  open(path: string, mode: OpenMode, permissions = 0o600): DiskFile {
    return this.#call('open', path, () => {
      const [folder, name] = this.#place(path)
      let node = folder.names.get(name)
      if (node instanceof SimFolder) throw failure('EISDIR', path)
      if (node !== undefined && mode === 'create') throw failure('EEXIST', path)
      if (node === undefined) {
        if (mode === 'read' || mode === 'write') throw failure('ENOENT', path)
        node = new SimInode(permissions)
        this.#changeNames([[folder, name, node]])
      } else if (mode === 'replace') {
        this.#resize(node, 0)
      }
      return this.#openFile(path, node)
    })
  }

  async openAsync(path: string, mode: OpenMode, permissions?: number): Promise<DiskFile> {
    return this.open(path, mode, permissions)
  }

  async renameAsync(from: string, to: string): Promise<void> {
    this.rename(from, to)
  }

  async unlinkAsync(path: string): Promise<void> {
    this.unlink(path)
  }

  readFile(path: string): Uint8Array {
    return this.#call('read', path, () => {
      const inode = this.#file(path)
      return inode.bytes.slice(0, inode.size)
    })
  }

  writeFile(path: string, bytes: Uint8Array, permissions = 0o600): void {
    const file = this.open(path, 'replace', permissions)
    file.writeAt(bytes, 0)
    file.close()
  }

  stat(path: string): FileStat | undefined {
    this.#checkAlive()
    const node = this.#find(path)
    if (node === undefined) return undefined
    return node instanceof SimFolder
      ? { kind: 'directory', sizeBytes: 0, permissions: node.permissions }
      : { kind: 'file', sizeBytes: node.size, permissions: node.permissions }
  }

  exists(path: string): boolean {
    this.#checkAlive()
    return this.#find(path) !== undefined
  }

  space(): DiskSpace {
    const { capacityBytes = Infinity } = this.#options
    return { freeBytes: capacityBytes - this.#machine.usedBytes, totalBytes: capacityBytes }
  }

  list(path: string): string[] {
    return this.#call('read', path, () => [...this.#folder(path).names.keys()].sort())
  }

  makeDirectory(path: string, permissions = 0o700): void {
    this.#call('makeDirectory', path, () => {
      let folder = this.#machine.root
      for (const name of partsOf(path)) {
        let next = folder.names.get(name)
        if (next === undefined) {
          next = new SimFolder(permissions)
          this.#changeNames([[folder, name, next]])
        }
        if (!(next instanceof SimFolder)) throw failure('ENOTDIR', path)
        folder = next
      }
    })
  }

  removeDirectory(path: string): void {
    this.#call('removeDirectory', path, () => {
      if (this.#folder(path).names.size > 0) throw failure('ENOTEMPTY', path)
      const [folder, name] = this.#place(path)
      this.#changeNames([[folder, name, undefined]])
    })
  }

  rename(from: string, to: string): void {
    this.#call('rename', from, () => {
      const [fromFolder, fromName] = this.#place(from)
      const [toFolder, toName] = this.#place(to)
      const node = fromFolder.names.get(fromName)
      if (node === undefined) throw failure('ENOENT', from)
      const there = toFolder.names.get(toName)
      if (there instanceof SimFolder && there.names.size > 0) throw failure('ENOTEMPTY', to)
      if (there !== undefined && there instanceof SimFolder !== node instanceof SimFolder)
        throw failure('EISDIR', to)
      if (there instanceof SimInode) this.#machine.usedBytes -= there.size
      this.#changeNames([
        [fromFolder, fromName, undefined],
        [toFolder, toName, node],
      ])
    })
  }

  unlink(path: string): void {
    this.#call('unlink', path, () => {
      this.#machine.usedBytes -= this.#file(path).size
      const [folder, name] = this.#place(path)
      this.#changeNames([[folder, name, undefined]])
    })
  }

  chmod(path: string, permissions: number): void {
    this.#call('chmod', path, () => {
      const node = this.#find(path)
      if (node === undefined) throw failure('ENOENT', path)
      node.permissions = permissions
    })
  }

  async syncDirectory(path: string): Promise<void> {
    const changes = this.#callSync('syncDirectory', path, () => this.#unsyncedNamesOf(path))
    await this.#endSync(changes.fault, () => this.#makeNamesDurable(changes.value))
  }

  syncDirectoryNow(path: string): void {
    const changes = this.#callSync('syncDirectory', path, () => this.#unsyncedNamesOf(path))
    if (!isLie(changes.fault)) this.#makeNamesDurable(changes.value)
  }

  lockDirectory(path: string): DirectoryLock {
    this.#checkAlive()
    const key = resolve(path)
    const holder = this.#machine.locks.get(key)
    if (holder !== undefined)
      throw new DirectoryInUseError(path, holder === this ? 'this process' : 'another process')
    this.#folder(path)
    this.#machine.locks.set(key, this)
    return {
      release: () => {
        if (this.#machine.locks.get(key) === this) this.#machine.locks.delete(key)
      },
    }
  }

  lockFile(path: string, { call, isShared }: FileLockKind): DirectoryLock | undefined {
    this.#checkAlive()
    const { fileLocks } = this.#machine
    const lock = { call, isShared, file: this.#file(path), holder: this }
    for (const other of fileLocks) {
      if (other.file === lock.file && other.call === call && !(other.isShared && isShared)) return undefined
    }
    fileLocks.add(lock)
    return { release: () => void fileLocks.delete(lock) }
  }

  #openFile(path: string, inode: SimInode): DiskFile {
    let isClosed = false
    const whenOpen = (): SimInode => {
      this.#checkAlive()
      if (isClosed) throw failure('EBADF', path)
      return inode
    }
    const file: DiskFile = {
      path,
      size: () => whenOpen().size,
      readAt: (out, position) =>
        this.#call('read', path, () => {
          const { bytes, size } = whenOpen()
          const count = Math.max(0, Math.min(out.length, size - position))
          out.set(bytes.subarray(position, position + count))
          return count
        }),
      writeAt: (bytes, position) => this.#writeFile(path, whenOpen(), bytes, position),
      writeAsync: async (chunks, position, isSynced) => {
        if (chunks.length > 0) file.writeAt(Buffer.concat(chunks), position)
        if (isSynced) await file.datasync()
        return 0
      },
      truncateAsync: async (sizeBytes) => file.truncate(sizeBytes),
      truncate: (sizeBytes) => this.#call('truncate', path, () => this.#resize(whenOpen(), sizeBytes)),
      datasync: async () => {
        const { value: state, fault } = this.#callSync('datasync', path, () => captureState(whenOpen()))
        await this.#endSync(fault, () => makeStateDurable(inode, state))
      },
      evict: () => undefined,
      datasyncNow: () => {
        const { value: state, fault } = this.#callSync('datasync', path, () => captureState(whenOpen()))
        if (!isLie(fault)) makeStateDurable(inode, state)
      },
      close: () => {
        isClosed = true
      },
    }
    return file
  }

  #writeFile(path: string, inode: SimInode, bytes: Uint8Array, position: number): void {
    const { capacityBytes = Infinity } = this.#options
    const free = capacityBytes - this.#machine.usedBytes + Math.max(0, inode.size - position)
    const room = Math.max(0, Math.min(bytes.length, free))
    this.#call(
      'write',
      path,
      () => {
        this.#write(inode, bytes.subarray(0, room), position)
        if (room < bytes.length) throw failure('ENOSPC', path)
      },
      (doneBytes) => this.#write(inode, bytes.subarray(0, Math.min(room, doneBytes)), position),
    )
  }

  #checkAlive(): void {
    if (this.#isDead) throw new SimCrashError('the process of this disk has ended')
  }

  /** Counts a call, and applies any injected fault or scheduled crash. */
  #call<T>(
    operation: SimDiskOperation,
    path: string,
    run: () => T,
    runPartly?: (doneBytes: number) => void,
  ): T {
    return this.#callSync(operation, path, run, runPartly).value
  }

  #callSync<T>(
    operation: SimDiskOperation,
    path: string,
    run: () => T,
    runPartly?: (doneBytes: number) => void,
  ): { value: T; fault: SimDiskFault | undefined } {
    this.#checkAlive()
    const number = ++this.#calls
    const fault = this.#faultFor?.({ number, operation, path })
    if (fault !== undefined && 'code' in fault) {
      runPartly?.(fault.doneBytes ?? 0)
      throw Object.assign(failure(fault.code, path), { syscall: SYNC_CALLS[operation] ?? operation })
    }
    if (number < this.#crashAtCall) return { value: run(), fault }
    try {
      run()
    } catch {
      // The crash supersedes the call's own error.
    }
    this.#isDead = true
    throw new SimCrashError(`the process ended with call ${number}, ${operation} ${path}`)
  }

  /** Completes a sync, calling `makeDurable` if and when `fault` allows. */
  async #endSync(fault: SimDiskFault | undefined, makeDurable: () => void): Promise<void> {
    if (fault !== undefined && 'latencyMs' in fault) await this.#sleep(fault.latencyMs)
    else await Promise.resolve()
    this.#checkAlive()
    if (fault !== undefined && 'earlyMs' in fault) {
      void this.#sleep(fault.earlyMs).then(() => {
        if (!this.#isDead) makeDurable()
      })
    } else if (!isLie(fault)) makeDurable()
  }

  async #sleep(durationMs: number): Promise<void> {
    if (this.#options.clock === undefined) throw new Error('a disk with latency needs a clock')
    await this.#options.clock.sleep(durationMs)
  }

  #find(path: string): SimNode | undefined {
    let node: SimNode | undefined = this.#machine.root
    for (const name of partsOf(path)) {
      if (!(node instanceof SimFolder)) return undefined
      node = node.names.get(name)
    }
    return node
  }

  #folder(path: string): SimFolder {
    const node = this.#find(path)
    if (node === undefined) throw failure('ENOENT', path)
    if (!(node instanceof SimFolder)) throw failure('ENOTDIR', path)
    return node
  }

  #file(path: string): SimInode {
    const node = this.#find(path)
    if (node === undefined) throw failure('ENOENT', path)
    if (node instanceof SimFolder) throw failure('EISDIR', path)
    return node
  }

  #place(path: string): [folder: SimFolder, name: string] {
    const whole = resolve(path)
    return [this.#folder(dirname(whole)), basename(whole)]
  }

  #changeNames(change: NameChange): void {
    for (const [folder, name, node] of change) {
      if (node === undefined) folder.names.delete(name)
      else folder.names.set(name, node)
    }
    this.#machine.unsyncedNames.push(change)
  }

  #unsyncedNamesOf(path: string): NameChange[] {
    const folder = this.#folder(path)
    return this.#machine.unsyncedNames.filter((change) => change.some(([changed]) => changed === folder))
  }

  #makeNamesDurable(changes: readonly NameChange[]): void {
    const synced = new Set(changes)
    for (const change of changes) makeDurable(change)
    this.#machine.unsyncedNames = this.#machine.unsyncedNames.filter((change) => !synced.has(change))
  }

  #write(inode: SimInode, bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return
    const end = position + bytes.length
    if (end > inode.size) this.#resize(inode, end)
    touch(inode, position, end)
    inode.bytes.set(bytes, position)
  }

  #resize(inode: SimInode, size: number): void {
    if (size < inode.size) {
      touch(inode, size, inode.size)
      inode.bytes.fill(0, size, inode.size)
    } else if (size > inode.bytes.length) {
      const larger = new Uint8Array(Math.max(size, inode.bytes.length * 2, 4096))
      larger.set(inode.bytes)
      inode.bytes = larger
    }
    this.#machine.usedBytes += size - inode.size
    inode.size = size
    inode.changes++
  }
}

function newMachine(): SimMachine {
  return {
    root: new SimFolder(0o755),
    unsyncedNames: [],
    usedBytes: 0,
    locks: new Map(),
    fileLocks: new Set(),
  }
}

function partsOf(path: string): string[] {
  return resolve('/', path)
    .split('/')
    .filter((part) => part !== '')
}

function failure(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code })
}

function isLie(fault: SimDiskFault | undefined): boolean {
  return fault !== undefined && 'lies' in fault
}

function makeDurable(change: NameChange): void {
  for (const [folder, name, node] of change) {
    if (node === undefined) folder.durableNames.delete(name)
    else folder.durableNames.set(name, node)
  }
}

function sectorOf(inode: SimInode, sector: number): Uint8Array {
  const copy = new Uint8Array(SECTOR_BYTES)
  copy.set(inode.bytes.subarray(sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES))
  return copy
}

/** Marks `[start, end)` as dirty, before it is modified. */
function touch(inode: SimInode, start: number, end: number): void {
  inode.changes++
  for (let sector = Math.floor(start / SECTOR_BYTES); sector * SECTOR_BYTES < end; sector++) {
    const dirty = inode.dirty.get(sector)
    if (dirty === undefined)
      inode.dirty.set(sector, { old: sectorOf(inode, sector), changedAt: inode.changes })
    else dirty.changedAt = inode.changes
  }
}

interface FileState {
  readonly size: number
  readonly changes: number
  readonly sectors: ReadonlyMap<number, Uint8Array>
}

/** The state that a sync starting now will have made durable when it completes. */
function captureState(inode: SimInode): FileState {
  const sectors = new Map<number, Uint8Array>()
  for (const sector of inode.dirty.keys()) sectors.set(sector, sectorOf(inode, sector))
  return { size: inode.size, changes: inode.changes, sectors }
}

function makeStateDurable(inode: SimInode, state: FileState): void {
  // A sync that a later one has overtaken must not roll the durable state back.
  if (state.changes < inode.durableChanges) return
  inode.durableChanges = state.changes
  inode.durableSize = state.size
  for (const [sector, bytes] of state.sectors) {
    const dirty = inode.dirty.get(sector)
    if (dirty === undefined) continue
    if (dirty.changedAt <= state.changes) inode.dirty.delete(sector)
    else dirty.old = bytes
  }
}

function durablePartOf({ permissions, bytes, durableSize, dirty }: SimInode): SimInode {
  const copy = new SimInode(permissions)
  copy.size = copy.durableSize = durableSize
  copy.bytes = bytes.slice(0, durableSize)
  for (const [sector, { old }] of dirty) {
    const at = sector * SECTOR_BYTES
    if (at < durableSize) copy.bytes.set(old.subarray(0, durableSize - at), at)
  }
  return copy
}

/** Chooses what survives a power loss, for each dirty sector and for the file size. */
function loseSectors(inode: SimInode, random: Random, garbage: boolean): void {
  // Besides random mixtures, favour the likely outcomes: all sectors were written, none, or a prefix.
  const style = random.below(5)
  const sectors = [...inode.dirty.keys()].sort((a, b) => a - b)
  const kept = style === 0 ? sectors.length : style === 1 ? 0 : random.below(sectors.length + 1)
  sectors.forEach((sector, i) => {
    const old = inode.dirty.get(sector)!.old
    const at = sector * SECTOR_BYTES
    const place = inode.bytes.subarray(at, Math.min(at + SECTOR_BYTES, inode.bytes.length))
    const fate = style <= 2 ? (i < kept ? 0 : 1) : random.below(garbage ? 7 : 6)
    if (fate === 0 || fate === 2 || fate === 3) return
    if (fate === 6) {
      const noise = random.bytes(place.length)
      for (let i = 0; i < place.length; i++) if (place[i] !== old[i]) place[i] = noise[i]!
    } else {
      const cut = garbage && fate === 5 ? random.below(SECTOR_BYTES) : 0
      place.set(old.subarray(cut, place.length), Math.min(cut, place.length))
    }
  })
  inode.dirty.clear()
  const sizes = [inode.size, inode.durableSize]
  const [low, high] = [Math.min(...sizes), Math.max(...sizes)]
  const fate = style === 0 ? 0 : random.below(3)
  const size = fate === 0 ? inode.size : fate === 1 ? inode.durableSize : low + random.below(high - low + 1)
  if (inode.bytes.length < size) {
    const larger = new Uint8Array(size)
    larger.set(inode.bytes)
    inode.bytes = larger
  }
  inode.bytes.fill(0, size)
  inode.size = size
  inode.durableSize = size
}
