import { basename, dirname, join } from 'node:path'
import {
  type Backend,
  BackendError,
  type BackendImporter,
  BboltRows,
  type Bucket,
  BufferedBackend,
  type BufferedBackendOptions,
  type DefragmentStep,
  type LmdbBackendOptions,
  REMOVED,
  type Row,
  type RowBatch,
  type RowStore,
  type RowVisitor,
  type StoreReader,
  type StoreReplacement,
  type StoreSnapshot,
  bucketNames,
  isBbolt,
} from '@etcd-ts/backend'
import type { Clock, Disk, Random } from '@etcd-ts/platform'
import { rowsOfDataFile } from './lmdb-rows.ts'
import { SimCrashError, type SimDisk } from './sim-disk.ts'
import type { SimPageCache } from './sim-page-cache.ts'

/** An operation on the data file, as passed to fault injection. */
export interface SimBackendCall {
  /** 1 for the first call of this process. */
  readonly number: number
  readonly operation: SimBackendOperation
}

export type SimBackendOperation = 'open' | 'commit' | 'defragment' | 'install' | 'close'

export type SimBackendFault =
  /** The operation fails without effect. */
  | { readonly code: 'EIO' | 'ENOSPC' | 'EDQUOT' }
  /** The commit takes this long. */
  | { readonly latencyMs: number }
  /** The commit reports success, but is not durable until the next one. */
  | { readonly lies: true }
  /** The commit is not atomic: a crash before the next one may leave half of it. */
  | { readonly tears: true }

export interface SimBackendOptions {
  /** Needed for faults with latency. */
  readonly clock?: Clock
}

interface SimRow {
  /** The key as a Latin-1 string, which sorts like the bytes. */
  readonly order: string
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** A wrong checksum fails the reads of this row. A corrupt page also fails the opening of the file. */
  corruption?: 'row' | 'page'
}

/** Immutable rows in ascending key order. */
type SimTable = readonly SimRow[]

/** A table for each bucket, by the bucket's place in `bucketNames`. */
type SimTables = readonly SimTable[]

/** The state that survives a process. */
interface SimFile {
  durable: SimTables
  /** The alternative state that a crash at this point may leave on disk. */
  atStake: SimTables | undefined
  /** The file never shrinks on its own. */
  sizeBytes: number
  wasCorrupted?: true
}

/** No data file begins with this byte: LMDB's has 0, and that of `simImporter` 0xff. */
const ADOPTED = 0xad
const PAGE_BYTES = 4096
const ROW_OVERHEAD_BYTES = 16
const DEFRAGMENT_STEPS: readonly DefragmentStep[] = ['synced', 'opened', 'renamed', 'finished']

const emptyTables: SimTables = bucketNames.map(() => [])

/**
 * A backend's data file in memory. A commit is atomic, and durable once its promise has resolved.
 *
 * An instance is one process's view of the file. `end` terminates that process; a kill and a power loss are the same
 * here. A commit in progress survives or not at random, every later call of that process throws `SimCrashError`, and
 * `end` returns the next process's view.
 */
export class SimBackendFile {
  readonly #options: SimBackendOptions
  readonly #file: SimFile
  #isDead = false
  #calls = 0
  #crashAtCall = Infinity
  #faultFor: ((call: SimBackendCall) => SimBackendFault | undefined) | undefined

  constructor(options: SimBackendOptions = {}, file: SimFile = newFile()) {
    this.#options = options
    this.#file = file
  }

  /** How many calls this process has made, failed ones included. */
  get calls(): number {
    return this.#calls
  }

  /** Crashes the process during its `call`-th call (1-based), which throws. */
  crashAtCall(call: number): void {
    this.#crashAtCall = call
  }

  /** Consults `faultFor` on every call. It returns undefined for no fault. */
  injectFaults(faultFor: ((call: SimBackendCall) => SimBackendFault | undefined) | undefined): void {
    this.#faultFor = faultFor
  }

  /**
   * Opens the backend of this process. Replacements of its rows are on `disk`, as an importer leaves them.
   *
   * @param cache makes the rows of the bucket `key` cold. Without it, no read waits
   */
  open(
    options: BufferedBackendOptions & Partial<LmdbBackendOptions>,
    disk?: Disk,
    cache?: SimPageCache,
  ): Backend {
    this.#call('open')
    if (this.#file.wasCorrupted) this.#adoptRepair(disk as SimDisk, options.path!)
    for (const row of tableOf(this.#file.durable, 'key')) if (row.corruption === 'page') verified(row)
    return new BufferedBackend(this.#openStore(disk, options.onCorrupt, cache), options)
  }

  /** Corrupts a revision of a key, if there is one. */
  corrupt(random: Random, what?: 'row' | 'page'): void {
    const rows = tableOf(this.#file.durable, 'key')
    if (rows.length === 0) return
    rows[random.below(rows.length)]!.corruption = what ?? (random.below(2) === 0 ? 'row' : 'page')
    this.#file.wasCorrupted = true
  }

  get isCorrupt(): boolean {
    return tableOf(this.#file.durable, 'key').some(({ corruption }) => corruption !== undefined)
  }

  /** A repair renames a data file to `path`. Its rows live here from now on, so it is marked as read. */
  #adoptRepair(disk: SimDisk, path: string): void {
    if (!disk.exists(path) || disk.readFile(path)[0] === ADOPTED) return
    this.#file.durable = readTables(disk, path)
    disk.damage(path, 0, () => ADOPTED)
  }

  /** The rows of a bucket that are guaranteed to survive a crash. */
  durableRows(bucket: Bucket): Row[] {
    return tableOf(this.#file.durable, bucket).map(({ key, value }) => [key.slice(), value.slice()])
  }

  /** Stands in for moving the closed file away, which the simulated disk does not hold. */
  remove(): void {
    Object.assign(this.#file, newFile())
  }

  /** Stands in for moving a data file of `simImporter` into place. */
  load(disk: Disk, path: string): void {
    this.#file.durable = readTables(disk, path)
  }

  /** An independent file with the same rows. */
  copy(): SimBackendFile {
    return new SimBackendFile(this.#options, { ...this.#file })
  }

  /** Ends the process. @returns the file for the next one */
  end(random: Random): SimBackendFile {
    this.#isDead = true
    const { atStake } = this.#file
    if (atStake !== undefined && random.below(2) === 0) this.#file.durable = atStake
    this.#file.atStake = undefined
    return new SimBackendFile(this.#options, this.#file)
  }

  #openStore(disk: Disk | undefined, onCorrupt: OnCorrupt, cache: SimPageCache | undefined): RowStore {
    const file = this.#file
    let tables = file.durable
    const read = (bucket: Bucket, row: SimRow, through: SimPageCache | undefined): SimRow => {
      if (bucket === 'key') through?.read(row)
      return verified(row, onCorrupt)
    }
    const reader = (of: () => SimTables, through?: SimPageCache): StoreReader => ({
      peek: (bucket, key) => {
        this.#checkAlive()
        const row = findRow(tableOf(of(), bucket), key)
        return row && read(bucket, row, through).value
      },
      scan: (bucket, from, to, visit) => {
        this.#checkAlive()
        scanTable(tableOf(of(), bucket), from, to, visit, (row) => read(bucket, row, through))
      },
    })
    return {
      ...reader(() => tables, cache),
      pageCache: cache?.of((key) => {
        const table = tableOf(tables, 'key')
        return findRow(table, key) ?? findRow(table, key.subarray(0, -1))
      }),
      commit: async (batch) => {
        const next = withBatch(tables, batch)
        const fault = this.#call('commit', next)
        const lies = fault !== undefined && 'lies' in fault
        const tears = fault !== undefined && 'tears' in fault
        file.atStake = lies ? undefined : next
        await this.#pause(fault)
        file.atStake = tears ? withHalf(tables, next) : undefined
        if (!lies) file.durable = next
        tables = next
        file.sizeBytes = Math.max(file.sizeBytes, sizeOf(next))
      },
      snapshot: (): StoreSnapshot => {
        const pinned = tables
        return { ...reader(() => pinned), close: () => undefined }
      },
      corrupt: (what) => new BackendError('corruptFile', what),
      size: () => file.sizeBytes,
      reclaimableBytes: () => Math.max(0, file.sizeBytes - sizeOf(tables)),
      defragment: async (onStep) => {
        for (const step of DEFRAGMENT_STEPS) {
          await this.#pause(this.#call('defragment'))
          onStep(step)
        }
        file.sizeBytes = sizeOf(tables)
      },
      openReplacement: (path) => {
        this.#checkAlive()
        if (disk === undefined || !disk.exists(path)) {
          throw new BackendError('openFailed', `there is no data file ${path}`)
        }
        return new SimReplacement(path, readTables(disk, path))
      },
      install: async (replacement, swapped) => {
        const { path, tables: next } = replacement as SimReplacement
        const fault = this.#call('install', next)
        tables = next
        file.atStake = next
        swapped()
        await this.#pause(fault)
        file.durable = next
        file.atStake = undefined
        file.sizeBytes = sizeOf(next)
        disk?.unlink(path)
      },
      moveTo: () => Promise.reject(new Error('a simulated data file has no path')),
      // The simulated disk does not hold the data file.
      link: () => Promise.resolve(),
      close: async () => {
        await this.#pause(this.#call('close'))
      },
    }
  }

  #checkAlive(): void {
    if (this.#isDead) throw new SimCrashError('the process of this backend has ended')
  }

  /** Counts a call, and applies any injected fault or scheduled crash. */
  #call(operation: SimBackendOperation, atStake?: SimTables): SimBackendFault | undefined {
    this.#checkAlive()
    const number = ++this.#calls
    const fault = this.#faultFor?.({ number, operation })
    if (fault !== undefined && 'code' in fault) {
      throw Object.assign(new Error(`${fault.code}: ${operation} of the backend`), { code: fault.code })
    }
    if (number < this.#crashAtCall) return fault
    this.#isDead = true
    if (atStake !== undefined) this.#file.atStake = atStake
    throw new SimCrashError(`the process ended with call ${number}, ${operation} of the backend`)
  }

  async #pause(fault: SimBackendFault | undefined): Promise<void> {
    if (fault !== undefined && 'latencyMs' in fault) {
      if (this.#options.clock === undefined) throw new Error('a backend with latency needs a clock')
      await this.#options.clock.sleep(fault.latencyMs)
    } else {
      await Promise.resolve()
    }
    this.#checkAlive()
  }
}

/** Rows that will replace the file's contents. */
class SimReplacement implements StoreReplacement {
  readonly path: string
  readonly tables: SimTables

  constructor(path: string, tables: SimTables) {
    this.path = path
    this.tables = tables
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return findRow(tableOf(this.tables, bucket), key)?.value
  }

  scan(bucket: Bucket, from: Uint8Array, to: Uint8Array | undefined, visit: RowVisitor): void {
    scanTable(tableOf(this.tables, bucket), from, to, visit)
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

/**
 * An importer for a simulated disk. Its data file is the bbolt file, which is validated and synced before it is renamed
 * into place. The bits are inverted, or a member that starts on it would take it for etcd's.
 */
export function simImporter(disk: Disk): BackendImporter {
  return async (options) => {
    const { source, target, signal } = options
    const input = disk.open(source, 'read')
    const rows = new BboltRows(input)
    for (const _row of rows.all()) if (signal?.aborted === true) break
    input.close()
    if (signal?.aborted === true) throw new BackendError('closed', 'the import was aborted')
    const { imported } = rows
    options.onProgress?.({ rows: imported.rows, bytes: imported.bytes, sourceBytes: imported.bytes })
    const draft = join(dirname(target), `tmp.import.${basename(target)}`)
    disk.writeFile(draft, inverted(disk.readFile(source)))
    const output = disk.open(draft, 'write')
    await output.datasync()
    output.close()
    disk.rename(draft, target)
    await disk.syncDirectory(dirname(target))
    return imported
  }
}

function inverted(bytes: Uint8Array): Uint8Array {
  return bytes.map((byte) => ~byte)
}

function readTables(disk: Disk, path: string): SimTables {
  const bytes = disk.readFile(path)
  const original = Buffer.from(inverted(bytes))
  const file = {
    path,
    size: () => original.length,
    readAt: (into: Uint8Array, position: number) => original.subarray(position).copy(into),
  }
  const tables = new Map<Bucket, SimRow[]>(bucketNames.map((bucket) => [bucket, []]))
  const rows = isBbolt(file) ? new BboltRows(file).all() : rowsOfDataFile(bytes)
  for (const [bucket, { key, value }] of rows) {
    tables.get(bucket)!.push({ order: orderOf(key), key: new Uint8Array(key), value: new Uint8Array(value) })
  }
  return bucketNames.map((bucket) => tables.get(bucket)!)
}

function newFile(): SimFile {
  return { durable: emptyTables, atStake: undefined, sizeBytes: sizeOf(emptyTables) }
}

function tableOf(tables: SimTables, bucket: Bucket): SimTable {
  return tables[bucketNames.indexOf(bucket)] ?? []
}

function orderOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')
}

/** The index of the first row that is not below `order`. */
function lowerBound(table: SimTable, order: string): number {
  let low = 0
  let high = table.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (table[middle]!.order < order) low = middle + 1
    else high = middle
  }
  return low
}

function findRow(table: SimTable, key: Uint8Array): SimRow | undefined {
  const order = orderOf(key)
  const row = table[lowerBound(table, order)]
  return row?.order === order ? row : undefined
}

type OnCorrupt = LmdbBackendOptions['onCorrupt']

function verified(row: SimRow, onCorrupt?: OnCorrupt): SimRow {
  const { corruption, key, value } = row
  if (corruption === undefined) return row
  const error = new BackendError('corruptFile', `a ${corruption} is corrupt`, {
    row: corruption === 'row' ? { bucket: 'key', key, start: value } : undefined,
  })
  error.isReported = onCorrupt !== undefined
  onCorrupt?.(error)
  throw error
}

function scanTable(
  table: SimTable,
  from: Uint8Array,
  to: Uint8Array | undefined,
  visit: RowVisitor,
  read: (row: SimRow) => SimRow = verified,
): void {
  const end = to === undefined ? table.length : lowerBound(table, orderOf(to))
  for (let at = lowerBound(table, orderOf(from)); at < end; at++) {
    const { key, value } = read(table[at]!)
    if (!visit(key, value)) return
  }
}

function withBatch(tables: SimTables, batch: RowBatch): SimTables {
  return bucketNames.map((_, bucket) => {
    const old = tables[bucket] ?? []
    const merged: SimRow[] = []
    let at = 0
    let changed = false
    batch.forEach(bucket, ({ bytes, keyAt, keyLength, valueAt, valueLength }) => {
      const key = new Uint8Array(bytes.subarray(keyAt, keyAt + keyLength))
      const order = orderOf(key)
      while (at < old.length && old[at]!.order < order) merged.push(old[at++]!)
      if (old[at]?.order === order) at++
      changed = true
      if (valueLength === REMOVED) return
      merged.push({ order, key, value: new Uint8Array(bytes.subarray(valueAt, valueAt + valueLength)) })
    })
    if (!changed) return old
    while (at < old.length) merged.push(old[at++]!)
    return merged
  })
}

/** The state that a torn commit may leave: in each table, the first half of the puts and none of the deletions. */
function withHalf(before: SimTables, after: SimTables): SimTables {
  return after.map((table, i) => {
    const old = new Map(before[i]?.map((row) => [row.order, row]))
    const added = table.filter((row) => old.get(row.order) !== row)
    const half = [...old.values(), ...added.slice(0, Math.ceil(added.length / 2))]
    return [...new Map(half.map((row) => [row.order, row])).values()].sort((a, b) =>
      a.order < b.order ? -1 : 1,
    )
  })
}

function sizeOf(tables: SimTables): number {
  let sizeBytes = 2 * PAGE_BYTES
  for (const table of tables) {
    let tableBytes = 0
    for (const { key, value } of table) tableBytes += key.length + value.length + ROW_OVERHEAD_BYTES
    sizeBytes += Math.ceil(tableBytes / PAGE_BYTES) * PAGE_BYTES
  }
  return sizeBytes
}
