/** The states of the real WAL on a simulated disk, as a graph that is built on demand. */
import { createHash } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { type Entry, EntryType, type HardState, type Snapshot, emptyConfState, newEntry } from '@etcd-ts/raft'
import { type StoreWrite, type StoredState, emptyState } from '@etcd-ts/raft/simulation'
import { SimDisk } from '@etcd-ts/testkit'
import { Wal } from '@etcd-ts/wal'
import { framesOf } from '../raft-wal-store.ts'
import { intern } from './intern.ts'

const DIR = '/wal'
const OPTIONS = { segmentBytes: 2048, metadata: Uint8Array.of(1) }

type Operation = StoreWrite | 'sync'

/** What a process finds when it starts. `snapshots` stands for the `.snap` files, which are durable before their records. */
interface Files {
  readonly disk: SimDisk
  readonly snapshots: readonly Snapshot[]
}

const contentsByHash = new Map<string, StoredState>()
const states = new Map<string, WalState>()

/** Two WALs are in the same state if they have the same indexes and hard state, and read the same after every crash. */
export class WalState {
  readonly id = states.size
  readonly durable: StoredState
  readonly #origin: Files
  readonly #operations: readonly Operation[]
  readonly #next = new Map<Operation, WalState>()
  #afterCrash: readonly WalState[] | undefined

  private constructor(origin: Files, operations: readonly Operation[], durable: StoredState) {
    this.#origin = origin
    this.#operations = operations
    this.durable = durable
  }

  /** @param voters the founders, or none for a member that joins later */
  static async create(voters: readonly bigint[]): Promise<WalState> {
    const disk = new SimDisk()
    const metadata = { index: 1, term: 1, confState: { ...emptyConfState(), voters: [...voters] } }
    const entries = [{ ...newEntry(EntryType.EntryNormal, undefined), index: 1, term: 1 }]
    const content = { entries, hardState: { term: 1, vote: 0n, commit: 1 }, snapshot: metadata }
    await Wal.create(disk, DIR, voters.length === 0 ? OPTIONS : { ...OPTIONS, content }).close()
    return WalState.#of({ disk, snapshots: [{ metadata, data: undefined }] }, [])
  }

  static async #of(origin: Files, operations: readonly Operation[]): Promise<WalState> {
    const { wal, hardState, remains } = await replay(origin, operations)
    const contents = remains.map(read)
    const key = [
      wal.appendedIndex,
      wal.durableIndex,
      writeKey({ hardState }),
      ...contents.map(writeKey),
    ].join('|')
    if (!states.has(key)) states.set(key, new WalState(origin, operations, contents[0]!))
    return states.get(key)!
  }

  /** The result of `after`, if that has been called. It saves an `await` for nearly every step of a search. */
  known(operation: Operation): WalState | undefined {
    return this.#next.get(operation)
  }

  async after(operation: Operation): Promise<WalState> {
    const next = await WalState.#of(this.#origin, [...this.#operations, operation])
    this.#next.set(operation, next)
    return next
  }

  /** The reopened WAL for each number of unsynced records that may survive. */
  async afterCrash(): Promise<readonly WalState[]> {
    if (this.#afterCrash !== undefined) return this.#afterCrash
    const { remains } = await replay(this.#origin, this.#operations)
    return (this.#afterCrash = await Promise.all(remains.map((files) => WalState.#of(files, []))))
  }
}

async function replay(
  origin: Files,
  operations: readonly Operation[],
): Promise<{ wal: Wal; hardState: HardState | undefined; remains: Files[] }> {
  const disk = origin.disk.durableCopy()
  const snapshots = [...origin.snapshots]
  const opened = Wal.open(disk, DIR, Wal.snapshotsIn(disk, DIR).at(-1)!, OPTIONS)
  const { wal } = opened
  let hardState: HardState | undefined = opened.hardState
  for (const operation of operations) {
    if (operation === 'sync') {
      await wal.sync()
      continue
    }
    hardState = operation.hardState ?? hardState
    if (operation.snapshot !== undefined) snapshots.push(operation.snapshot)
    wal.append(hardState, operation.entries ?? [], operation.snapshot?.metadata)
  }
  // Lets the WAL's background writes finish, so that a crash may keep any of them.
  await setImmediate()
  return { wal, hardState, remains: crashesOf(disk).map((left) => ({ disk: left, snapshots })) }
}

/** Replay ends at the first record that is lost, so what follows a lost one makes no difference. */
function crashesOf(disk: SimDisk): SimDisk[] {
  const synced = disk.durableCopy()
  const path = `${DIR}/${synced.list(DIR).findLast((name) => name.endsWith('.wal'))}`
  const bytes = disk.readFile(path)
  const torn = framesOf(bytes)
    .slice(framesOf(synced.readFile(path)).length)
    .map(({ end }) => {
      const copy = synced.durableCopy()
      const file = copy.open(path, 'write')
      file.writeAt(bytes.subarray(0, end), 0)
      file.datasyncNow()
      return copy
    })
  return [synced, ...torn]
}

/** Most crashes leave files that another one has left before, and replaying them would take most of the time. */
function read(files: Files): StoredState {
  const { disk, snapshots } = files
  const hash = createHash('sha1').update(snapshots.map((snapshot) => writeKey({ snapshot })).join())
  for (const name of disk.list(DIR)) hash.update(disk.readFile(`${DIR}/${name}`))
  return intern(contentsByHash, hash.digest('base64'), () => contentOf(files))
}

function contentOf({ disk, snapshots }: Files): StoredState {
  const point = Wal.snapshotsIn(disk, DIR).at(-1)!
  const { hardState = emptyState().hardState, entries } = Wal.read(disk, DIR, point)
  return {
    hardState,
    snapshot: snapshots.findLast(({ metadata }) => metadata.index === point.index),
    // The data is a view of a large buffer.
    entries: entries.map((entry) => ({ ...entry, data: entry.data?.slice() })),
  }
}

export function writeKey({ hardState, snapshot, entries = [] }: StoreWrite): string {
  const { index, term, confState } = snapshot?.metadata ?? {}
  const state = [hardState?.term, hardState?.vote, hardState?.commit]
  return [state, index, term, confState?.voters, entries.map(entryKey)].join(' ')
}

export function entryKey({ index, term, data }: Entry): string {
  return `${index}/${term}/${data?.join('.') ?? ''}`
}
