/** The one measure of a member's progress: for each stage of an entry's path, how long work has waited without any being done. */
import type { Backend } from '@etcd-ts/backend'
import type { Clock } from '@etcd-ts/platform'
import type { DiskGuard } from '../../state-machine/quota/disk-guard.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { PeerTransport } from '../../consensus/raft/transport.ts'
import type { WaitingWrites } from '../../consensus/raft/waiting-writes.ts'
import type { DiskWork } from '../../storage/bootstrap/open-storage.ts'

/** A stall of one stage explains those of the later ones. */
const STAGES = ['wal', 'database', 'replacement', 'leader', 'entries', 'commit', 'audit'] as const
export type Stage = (typeof STAGES)[number]

export interface Stall {
  readonly stage: Stage
  readonly ms: number
}

export function isDisk(stage: Stage): boolean {
  return stage === 'wal' || stage === 'database' || stage === 'replacement' || stage === 'audit'
}

/** What a member knows about itself at one moment. */
export interface Sample {
  readonly nowMs: number
  /** The stages that have made no progress since the previous sample, in the order of `STAGES`. */
  readonly waits: readonly Stall[]
  /** Whether an entry that is known to be committed has stayed unapplied for the request timeout. */
  readonly isLagging: boolean
  /** Whether the member has yet to catch up after a pause, a time without a leader, or a snapshot. */
  readonly isCatchingUp: boolean
  /** `reserve`: a disk is down to its reserve. `full`: a write waits for space. */
  readonly space: 'free' | 'reserve' | 'full'
  readonly isLeader: boolean
  readonly hearsLeader: boolean
  readonly term: number
  readonly appliedIndex: number
  /** The highest index that the cluster is known to have committed. */
  readonly clusterIndex: number
  /** @see Waits.slowestWorkMs */
  readonly slowestWorkMs: number
  /** The longest recent wait for a quorum to sync an entry. */
  readonly slowestCommitMs: number
}

/**
 * Entries that wait behind a defragmentation are no stall for this long. Routine maintenance under load would otherwise move
 * the leadership and send clients away. A disk that hangs during the copy is still noticed afterwards.
 */
const DEFRAGMENT_MS = 30_000
/**
 * Slow work is remembered for this many stall timeouts. If all disks are slow, a peer that has just finished a sync would
 * otherwise look fast, and the members would step aside for each other in turn.
 */
const RECENT_TIMEOUTS = 10

export interface WaitsParts {
  readonly loop: RaftLoop
  readonly backend: Pick<Backend, 'isBacklogged'>
  readonly walWrites: Pick<WaitingWrites, 'error'>
  readonly auditFile: { readonly waitingAt: number | undefined } | undefined
  readonly dataWrites: Pick<WaitingWrites, 'error'>
  readonly diskGuard: Pick<DiskGuard, 'problem'>
  readonly diskWork: Readonly<DiskWork>
  readonly transport: Pick<PeerTransport, 'largeReads' | 'postedProposal'>
  readonly defragmenter: { readonly isRunning: boolean }
  readonly snapshotInbox: { readonly isReceiving: boolean }
  readonly clock: Clock
  readonly heartbeatMs: number
  readonly stallMs: number
  readonly requestTimeoutMs: number
}

/** Time is counted in samples, so that a pause of the process is not blamed on a stage. */
export class Waits {
  readonly #parts: WaitsParts
  readonly #stages: Record<Stage, Wait>
  readonly #applying: Wait
  readonly #receiving: Wait
  readonly #slowestWork: RecentMax
  readonly #slowestCommit: RecentMax
  /** The cluster's index at each sample of the last request timeout, oldest first. */
  readonly #clusterIndexes: number[] = []
  #sampledMs: number
  #interruptedMs: number | undefined
  #commitMs = 0
  #largeReads = 0
  #isBehindDefragment = false

  constructor(parts: WaitsParts) {
    this.#parts = parts
    const wait = (): Wait => new Wait(parts.heartbeatMs)
    this.#stages = {
      wal: wait(),
      database: wait(),
      replacement: wait(),
      audit: wait(),
      leader: wait(),
      entries: wait(),
      commit: wait(),
    }
    this.#applying = wait()
    this.#receiving = wait()
    this.#slowestWork = new RecentMax(RECENT_TIMEOUTS * parts.stallMs)
    this.#slowestCommit = new RecentMax(RECENT_TIMEOUTS * parts.stallMs)
    this.#sampledMs = parts.clock.monotonicMs()
  }

  /** Call it once per heartbeat interval. */
  sample(): Sample {
    const { loop, walWrites, dataWrites, diskGuard, heartbeatMs, requestTimeoutMs } = this.#parts
    const { isLeader, hearsLeader, term, appliedIndex } = loop
    const clusterIndex = Math.max(loop.committedIndex, loop.probe.index)
    this.#measure(clusterIndex)
    const dueIndex =
      this.#clusterIndexes.length * heartbeatMs < requestTimeoutMs ? 0 : this.#clusterIndexes.shift()!
    this.#clusterIndexes.push(clusterIndex)
    const isFull = (walWrites.error ?? dataWrites.error) !== undefined
    return {
      nowMs: this.#sampledMs,
      waits: STAGES.map((stage) => ({ stage, ms: this.#stages[stage].ms })).filter(
        ({ stage, ms }) => ms > this.#excusedMs(stage),
      ),
      isLagging: appliedIndex < dueIndex && !this.#isBehindDefragment,
      isCatchingUp: this.#interruptedMs !== undefined,
      space: isFull ? 'full' : diskGuard.problem === undefined ? 'free' : 'reserve',
      isLeader,
      hearsLeader,
      term,
      appliedIndex,
      clusterIndex,
      slowestWorkMs: this.slowestWorkMs,
      slowestCommitMs: this.#slowestCommit.value,
    }
  }

  #measure(clusterIndex: number): void {
    const { loop, backend, walWrites, auditFile, defragmenter, snapshotInbox, clock, stallMs } = this.#parts
    const { wal, database, replacement, audit, leader, entries, commit } = this.#stages
    const { appliedIndex, lastIndex, isApplying, probe } = loop
    const { largeReads } = this.#parts.transport
    const { walSyncs, commitMs } = this.#parts.diskWork
    // A new segment takes several syncs for one batch. Each counts as progress, or a slow disk would seem hung at every rotation.
    const syncs = loop.syncsDone + walSyncs
    this.#isBehindDefragment = defragmenter.isRunning || (this.#isBehindDefragment && isApplying)

    wal.sample(loop.syncStalledMs > 0 || walWrites.error !== undefined, syncs)
    database.sample(isApplying && backend.isBacklogged(), appliedIndex + commitMs)
    replacement.sample(loop.isSuspended, appliedIndex)
    audit.sample(auditFile?.waitingAt !== undefined, auditFile?.waitingAt ?? 0)
    // In a stream, the probe waits behind a proposal that does not arrive. It overtakes one in a POST.
    const posted = this.#parts.transport.postedProposal(loop.leader)
    // Heartbeats do not end the wait for a response: a link that loses only large packets still passes them.
    const awaitsLeader = !loop.hearsLeader || (probe.isPending && !loop.isLeader) || posted !== undefined
    leader.sample(awaitsLeader, posted ?? probe.responses + largeReads)
    const isBehind = clusterIndex > appliedIndex && !isApplying
    entries.sample(isBehind, appliedIndex + largeReads + syncs)
    commit.sample(lastIndex > clusterIndex && loop.leader !== 0n, clusterIndex + loop.term)

    // A large entry takes time to apply, and to arrive over a slow link. Both count as this member's work, so that a peer that
    // waits for the same entry does not take this member for a faster one.
    this.#applying.sample(isApplying || loop.isInstalling, appliedIndex)
    const isReceiving = largeReads !== this.#largeReads
    if (isReceiving) this.#receiving.sample(true, lastIndex)
    const nowMs = clock.monotonicMs()
    const hasSnapshot = loop.isInstalling || snapshotInbox.isReceiving
    if (hasSnapshot || !loop.hearsLeader || 2 * this.#pausedMs() > stallMs) this.#interruptedMs = nowMs
    else if (!isBehind && probe.isAnsweredSince(this.#interruptedMs ?? 0)) this.#interruptedMs = undefined
    const workMs = Math.max(
      wal.ms,
      audit.ms,
      this.#applying.ms,
      isReceiving ? this.#receiving.ms : 0,
      commitMs - this.#commitMs,
      this.#pausedMs(),
    )
    this.#slowestWork.add(workMs, nowMs)
    this.#slowestCommit.add(commit.ms, nowMs)
    this.#sampledMs = nowMs
    this.#commitMs = commitMs
    this.#largeReads = largeReads
  }

  #excusedMs(stage: Stage): number {
    if (stage === 'replacement') return this.#parts.requestTimeoutMs
    return stage === 'database' && this.#isBehindDefragment ? DEFRAGMENT_MS : 0
  }

  /** The longest recent step of this member's own work: a sync, a commit, an entry, or a pause of the process. */
  get slowestWorkMs(): number {
    return Math.max(this.#slowestWork.value, this.#pausedMs())
  }

  #pausedMs(): number {
    return this.#parts.clock.monotonicMs() - this.#sampledMs - this.#parts.heartbeatMs
  }
}

class Wait {
  ms = 0
  readonly #intervalMs: number
  #position: number | object | undefined

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /** @param position changes whenever some of the work is done */
  sample(isWaiting: boolean, position: number | object): void {
    this.ms = isWaiting && position === this.#position ? this.ms + this.#intervalMs : 0
    this.#position = isWaiting ? position : undefined
  }
}

/** The maximum of a window that is between half of `windowMs` and all of it. */
class RecentMax {
  readonly #windowMs: number
  #older = 0
  #newer = 0
  #sinceMs = -Infinity

  constructor(windowMs: number) {
    this.#windowMs = windowMs
  }

  get value(): number {
    return Math.max(this.#older, this.#newer)
  }

  add(value: number, nowMs: number): void {
    if (nowMs - this.#sinceMs >= this.#windowMs / 2) {
      this.#older = this.#newer
      this.#newer = 0
      this.#sinceMs = nowMs
    }
    this.#newer = Math.max(this.#newer, value)
  }
}
