import { dirname } from 'node:path'
import { hexId, statusTable } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { dataPaths } from '@etcd-ts/data-dir'
import { Code, GrpcError } from '@etcd-ts/grpc'
import type { Disk, DiskSpace } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { WaitingWrites } from '../../consensus/raft/waiting-writes.ts'

const MIB = 1024 * 1024
/** The default reserve is this share of the file system, within these bounds. @see reserveOf */
const RESERVE = { share: 0.05, bytesMin: 16 * MIB, bytesMax: 256 * MIB, shareMax: 0.25 }
/** Writes resume at this multiple of the reserve, so that the state does not flap. */
const RESUME_FACTOR = 1.25
/** The most disk space that a byte of a write takes: once in the WAL, and up to three times in the database. */
const DISK_BYTES_PER_BYTE = 4

/** The latest measurement of the file system that holds one of the member's directories. */
export interface WatchedDisk extends DiskSpace {
  readonly directory: 'data' | 'wal'
  readonly path: string
  readonly reserveBytes: number
  /** Whether the member rejects writes because of it. */
  readonly isFull: boolean
}

export interface DiskGuardParts {
  readonly memberId: bigint
  readonly config: Pick<ServerConfig, 'dataDir' | 'walDir' | 'diskReserveBytes'>
  readonly disk: Pick<Disk, 'space'>
  readonly backend: Pick<Backend, 'pendingBytes' | 'size'>
  readonly dataWrites: Pick<WaitingWrites, 'error' | 'onWait'>
  readonly walWrites: Pick<WaitingWrites, 'error'>
  readonly logger: Logger
}

/**
 * Keeps a reserve on the disks of the data directory and the WAL, by rejecting the writes of this member's clients that
 * add data. The reserve is for deletes, compactions, elections and the entries of other members.
 *
 * It raises no alarm and has no say in apply, so a full disk affects no other member.
 *
 * @see docs/internals/decisions/0028-full-disks.md
 */
export class DiskGuard {
  readonly #parts: DiskGuardParts
  #data: WatchedDisk
  #wal: WatchedDisk
  /** The cost of the writes that are certain to fit. Once it is used up, the disks are measured ahead of time. */
  #allowanceBytes = 0
  /** The most space that the member has had at its disposal since it started: its database, and what is free. */
  readonly #roomBytes = { data: 0, wal: 0 }

  constructor(parts: DiskGuardParts) {
    this.#parts = parts
    const { snap, wal } = dataPaths(parts.config.dataDir, parts.config.walDir)
    const unknown = { freeBytes: Infinity, totalBytes: Infinity, reserveBytes: 0, isFull: false }
    this.#data = { ...unknown, directory: 'data', path: snap }
    this.#wal = { ...unknown, directory: 'wal', path: wal }
    this.measure()
  }

  get data(): WatchedDisk {
    return this.#parts.dataWrites.error === undefined ? this.#data : { ...this.#data, isFull: true }
  }

  get wal(): WatchedDisk {
    return this.#parts.walWrites.error === undefined ? this.#wal : { ...this.#wal, isFull: true }
  }

  /** Why writes are rejected, in the words for a client; undefined if they are not. */
  get problem(): string | undefined {
    const error = this.#parts.walWrites.error ?? this.#parts.dataWrites.error
    if (error !== undefined) return this.#describe(error)
    const full = this.#data.isFull ? this.#data : this.#wal.isFull ? this.#wal : undefined
    if (full === undefined) return undefined
    const free = `${Math.floor(full.freeBytes / MIB)} MiB free`
    const needed = `${Math.ceil((RESUME_FACTOR * full.reserveBytes) / MIB)} MiB needed`
    return this.#describe(`${full.path}: ${free}, ${needed}`)
  }

  #describe(detail: string): string {
    return `${statusTable.diskFull.text} ${hexId(this.#parts.memberId)} is full: ${detail}`
  }

  /** Decides on a write that adds `cost` bytes. @returns why it must be rejected, if it must */
  problemFor(cost: number): string | undefined {
    const { walWrites, dataWrites } = this.#parts
    if (walWrites.error !== undefined || (cost > 0 && dataWrites.error !== undefined)) return this.problem
    if (cost <= 0 || (this.#allowanceBytes -= cost) >= 0) return undefined
    if (this.problem === undefined) this.measure()
    return this.problem
  }

  /** @throws GrpcError ResourceExhausted if the write adds data and a disk is down to its reserve */
  checkRoom(cost: number): void {
    const problem = this.problemFor(cost)
    if (problem !== undefined) throw new GrpcError(Code.ResourceExhausted, problem)
  }

  /** For a request that would have to wait until there is room. @throws GrpcError ResourceExhausted */
  checkWritable(directory: WatchedDisk['directory']): void {
    const { error } = directory === 'wal' ? this.#parts.walWrites : this.#parts.dataWrites
    if (error !== undefined) throw this.#rejection(error)
  }

  /**
   * For a request that needs a commit of the backend. The caller has to dispose of `work` after a rejection.
   *
   * @throws GrpcError ResourceExhausted as soon as a write to the data directory begins to wait for room
   */
  unlessWaiting<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const unsubscribe = this.#parts.dataWrites.onWait((error) => reject(this.#rejection(error)))
      void work.then(resolve, reject).finally(unsubscribe)
    })
  }

  #rejection(detail: string): GrpcError {
    return new GrpcError(Code.ResourceExhausted, this.#describe(detail))
  }

  /** Call it periodically: other processes use the disks too. */
  measure(): void {
    const pendingBytes = this.#parts.backend.pendingBytes()
    const data = (this.#data = this.#measured(this.#data, pendingBytes))
    const wal = (this.#wal = this.#measured(this.#wal, 0))
    const roomBytes = Math.min(data.freeBytes - data.reserveBytes, wal.freeBytes - wal.reserveBytes)
    this.#allowanceBytes = data.isFull || wal.isFull ? 0 : roomBytes / DISK_BYTES_PER_BYTE
  }

  /** @param pendingBytes accepted, but not written yet */
  #measured(before: WatchedDisk, pendingBytes: number): WatchedDisk {
    const { disk, backend, config, logger } = this.#parts
    const { directory, path } = before
    const space = disk.space(path)
    const freeBytes = Math.max(0, space.freeBytes - pendingBytes)
    const roomBytes = Math.max(this.#roomBytes[directory], space.freeBytes + backend.size())
    this.#roomBytes[directory] = roomBytes
    const reserveBytes = reserveOf(space, roomBytes, config.diskReserveBytes)
    const isFull = freeBytes < (before.isFull ? RESUME_FACTOR : 1) * reserveBytes
    const fields = { path, 'free-bytes': freeBytes, 'reserve-bytes': reserveBytes }
    if (isFull && !before.isFull)
      logger.warn('the disk is nearly full; rejecting writes that add data', { ...fields, advice: ADVICE })
    if (!isFull && before.isFull) logger.info('the disk has room again', fields)
    return { ...before, freeBytes, totalBytes: space.totalBytes, reserveBytes, isFull }
  }
}

/** For a member that has no data yet. @throws Error if one of its disks is already down to the reserve */
export function checkRoomToJoin(
  config: DiskGuardParts['config'],
  disk: Pick<Disk, 'space' | 'exists'>,
): void {
  const { snap, wal } = dataPaths(config.dataDir, config.walDir)
  for (let path of [snap, wal]) {
    while (!disk.exists(path)) path = dirname(path)
    const space = disk.space(path)
    const reserveBytes = reserveOf(space, space.freeBytes, config.diskReserveBytes)
    if (space.freeBytes < reserveBytes)
      throw new Error(
        `the disk is full: ${path} needs ${Math.ceil(reserveBytes / MIB)} MiB free, plus room for the data`,
      )
  }
}

const ADVICE = "free space on this disk, or delete keys, compact and run 'etcdctl defrag'; writes then resume"

/**
 * The default leaves three quarters of a small disk to the data, and likewise of one that others had nearly filled before.
 *
 * @param configuredBytes `--disk-reserve-bytes`
 */
function reserveOf({ totalBytes }: DiskSpace, roomBytes: number, configuredBytes: number): number {
  if (configuredBytes !== 0) return Math.max(0, configuredBytes)
  const { share, bytesMin, bytesMax, shareMax } = RESERVE
  const wantedBytes = Math.min(share * totalBytes, shareMax * roomBytes, bytesMax)
  return Math.floor(Math.min(Math.max(wantedBytes, bytesMin), shareMax * totalBytes))
}
