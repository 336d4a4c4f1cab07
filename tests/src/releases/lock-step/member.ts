import { raftpb } from '@etcd-ts/api'
import type {
  ConfChange,
  ConfState,
  Entry,
  Message,
  Options,
  SavedState,
  SnapshotMetadata,
  Write,
} from './core.ts'
import { withSnapshot, withWrite, withoutCommit } from './disk.ts'
import { Pair } from './pair.ts'
import type { World } from './world.ts'

interface Cluster extends World {
  readonly network: { send(sender: bigint, message: Message): void }
  admits(index: number, change: ConfChange, state: ConfState): boolean
}

const NOTHING_APPLIED: SnapshotMetadata = { index: 0, term: 0, confState: raftpb.ConfState.create({}) }

/** Drives a pair of cores as the server does, with a disk and a state machine that work only when told to. */
export class Member {
  readonly id: bigint
  disk: SavedState
  pair!: Pair
  /** The last entry in the state machine, which can be in the middle of a batch. */
  machine!: SnapshotMetadata
  readonly #cluster: Cluster
  readonly #options: Options
  #unsynced: Write[] = []
  #batches: (readonly Entry[])[] = []
  #packed = 0

  constructor(cluster: Cluster, options: Options, disk: SavedState) {
    this.id = options.id
    this.disk = disk
    this.#cluster = cluster
    this.#options = options
    this.start()
  }

  get isApplying(): boolean {
    return this.#batches.length > 0
  }

  /** Whether a crash could leave entries of a term that the hard state does not know. */
  get isEnteringTerm(): boolean {
    return (this.#unsynced.at(-1)?.entries.at(-1)?.term ?? 0) > this.disk.hardState.term
  }

  start(): void {
    const { hardState, snapshot } = this.disk
    // As the server does, since what has been applied is committed.
    const commit = Math.max(hardState.commit, snapshot?.index ?? 0)
    this.disk = { ...this.disk, hardState: { ...hardState, commit } }
    this.pair = new Pair(this.#cluster.cores, this.#options, this.disk, this.#cluster)
    this.machine = this.disk.snapshot ?? NOTHING_APPLIED
    this.#unsynced = []
    this.#batches = []
    this.#packed = 0
  }

  /** Keeps some of the unsynced writes, and perhaps the first entries of the next without its hard state. */
  crash(): void {
    const { random, coverage } = this.#cluster
    this.#persist(random.chance(0.5) ? 0 : random.between(0, this.#unsynced.length))
    if (random.chance(0.3)) this.disk = withoutCommit(this.disk)
    const [lost] = this.#unsynced
    if (lost === undefined) return
    coverage.count('lost write')
    if (lost.snapshot !== undefined || lost.entries.length === 0 || random.chance(0.3)) return
    coverage.count('torn write')
    const entries = lost.entries.slice(0, random.between(1, lost.entries.length))
    this.disk = withWrite(this.disk, { hardState: undefined, snapshot: undefined, entries })
  }

  drain(): void {
    const { coverage } = this.#cluster
    const { messages, writes, batches, reads } = this.pair.drain()
    for (const message of messages) this.#cluster.network.send(this.id, this.withState(message))
    this.#unsynced.push(...writes)
    this.#batches.push(...batches)
    if (reads.length > 0) coverage.count(`read on a ${this.#standing()}`)
  }

  withState(message: Message): Message {
    if (message.type !== raftpb.MessageType.MsgSnap) return message
    return { ...message, snapshot: { data: Uint8Array.of(1), metadata: this.machine } }
  }

  /** Completes the first awaited write, or all of them. @returns whether there was one */
  sync(isAll: boolean): boolean {
    const at = this.#unsynced[isAll ? 'findLastIndex' : 'findIndex'](({ isAwaited }) => isAwaited)
    if (at < 0) return false
    const { sequence } = this.#unsynced[at]!
    this.#persist(at + 1)
    this.pair.call('synced', sequence)
    return true
  }

  /** Applies up to `count` entries of the first batch. @returns whether there was one */
  apply(count: number): boolean {
    const [batch] = this.#batches
    if (batch === undefined) return false
    for (const { type, index, term, data } of batch) {
      if (index <= this.machine.index) continue
      if (count-- === 0) return true
      let { confState } = this.machine
      if (type === raftpb.EntryType.EntryConfChange) {
        const change = raftpb.ConfChange.decode(data!)
        const nodeId = this.#cluster.admits(index, change, confState) ? change.nodeId : 0n
        confState = this.pair.call('changeMembership', { type: change.type, nodeId })
      }
      this.machine = { index, term, confState }
    }
    this.pair.call('applied', this.#batches.shift()!)
    return true
  }

  compact(): void {
    const { random, coverage } = this.#cluster
    const { firstIndex, applied } = this.pair.state
    if (applied < firstIndex) return
    coverage.count('compaction')
    if (random.chance(0.5)) this.disk = withSnapshot(this.disk, this.machine)
    this.pair.callLog('compact', random.chance(0.5) ? applied : random.between(firstIndex, applied))
  }

  pack(): void {
    const { firstIndex, applied } = this.pair.state
    this.#packed = Math.max(this.#packed, firstIndex - 1)
    while (this.#packed < applied) this.pair.callLog('pack', ++this.#packed)
  }

  #persist(count: number): void {
    const { coverage } = this.#cluster
    for (const write of this.#unsynced.splice(0, count)) {
      const { hardState, snapshot, entries } = write
      const { term, vote } = this.disk.hardState
      // The server defers a write of nothing but the commit index.
      if (entries.length === 0 && !snapshot && hardState?.term === term && hardState.vote === vote) continue
      if (entries[0] && entries[0].index <= (this.disk.entries.at(-1)?.index ?? 0))
        coverage.count('overwrite')
      this.disk = withWrite(this.disk, write)
      if (snapshot === undefined) continue
      coverage.count('installed snapshot')
      this.machine = snapshot.metadata
    }
  }

  #standing(): string {
    const { role, learners } = this.pair.state
    return role === 'leader' ? role : learners.includes(this.id) ? 'learner' : 'follower'
  }
}
