/** The one measure of a member's progress: for each stage of an entry's path, how long work has waited without any being done. */
import type { Backend } from '@etcd-ts/backend'
import type { Clock } from '@etcd-ts/platform'
import type { Counters } from '../metrics/index.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { WaitingWrites } from '../raft/waiting-writes.ts'

/** A stall of one stage explains those of the later ones. */
const STAGES = ['wal', 'database', 'replacement', 'leader', 'entries', 'commit', 'audit'] as const
export type Stage = (typeof STAGES)[number]

export interface Stall {
  readonly stage: Stage
  readonly ms: number
}

/** Entries that wait behind a defragmentation are no stall for this long. */
const DEFRAGMENT_MS = 30_000
/** The time for getting a snapshot, and again for installing it, before the member steps aside. In stall timeouts. */
export const CATCH_UP = 10
/** Slow work is remembered for this many stall timeouts. */
const RECENT_TIMEOUTS = 10

export interface WaitsParts {
  readonly loop: RaftLoop
  readonly backend: Pick<Backend, 'isBacklogged'>
  readonly walWrites: Pick<WaitingWrites, 'error'>
  readonly auditFile: { readonly waitingAt: number | undefined } | undefined
  readonly metrics: Counters
  readonly clock: Clock
  readonly heartbeatMs: number
  readonly stallMs: number
}

/** Time is counted in samples, so that a pause of the process is not blamed on a stage. */
export class Waits {
  readonly #parts: WaitsParts
  readonly #stages: Record<Stage, Wait>
  readonly #applying: Wait
  readonly #receiving: Wait
  readonly #slowestWork: RecentMax
  readonly #slowestCommit: RecentMax
  #sampledMs: number
  #interruptedMs: number | undefined
  #commitSeconds = 0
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
  sample(): void {
    const { loop, backend, walWrites, auditFile, metrics, clock, stallMs } = this.#parts
    const { wal, database, replacement, audit, leader, entries, commit } = this.#stages
    const { appliedIndex, lastIndex, isApplying, probe } = loop
    const { largeReads } = metrics.network
    const commitSeconds = metrics.disk.backendCommitSeconds.sum
    // A new segment takes several syncs for one batch.
    const syncs = loop.syncsDone + metrics.disk.walFsyncSeconds.sum
    const { clusterIndex } = this
    this.#isBehindDefragment = metrics.disk.defragmentations > 0 || (this.#isBehindDefragment && isApplying)

    wal.sample(loop.syncStalledMs > 0 || walWrites.error !== undefined, syncs)
    database.sample(isApplying && backend.isBacklogged(), appliedIndex + commitSeconds)
    replacement.sample(loop.isSuspended, appliedIndex)
    audit.sample(auditFile?.waitingAt !== undefined, auditFile?.waitingAt ?? 0)
    // Heartbeats that come and go do not end the wait for a response.
    leader.sample(!loop.hearsLeader || (probe.isPending && !loop.isLeader), probe.responses + largeReads)
    const isBehind = clusterIndex > appliedIndex && !isApplying
    entries.sample(isBehind, appliedIndex + largeReads + syncs)
    commit.sample(lastIndex > clusterIndex && loop.leader !== 0n, clusterIndex + loop.term)

    // A large entry takes time to apply, and to arrive over a slow link.
    this.#applying.sample(isApplying || loop.isInstalling, appliedIndex)
    const isReceiving = largeReads !== this.#largeReads
    if (isReceiving) this.#receiving.sample(true, lastIndex)
    const nowMs = clock.monotonicMs()
    const hasSnapshot =
      loop.isInstalling || metrics.network.peers().some((peer) => peer.snapshotsReceived.inFlight > 0)
    if (hasSnapshot || !loop.hearsLeader || 2 * this.#pausedMs() > stallMs) this.#interruptedMs = nowMs
    else if (!isBehind && probe.isAnsweredSince(this.#interruptedMs ?? 0)) this.#interruptedMs = undefined
    const workMs = Math.max(
      wal.ms,
      audit.ms,
      this.#applying.ms,
      isReceiving ? this.#receiving.ms : 0,
      1000 * (commitSeconds - this.#commitSeconds),
      this.#pausedMs(),
    )
    this.#slowestWork.add(workMs, nowMs)
    this.#slowestCommit.add(commit.ms, nowMs)
    this.#sampledMs = nowMs
    this.#commitSeconds = commitSeconds
    this.#largeReads = largeReads
  }

  /** Whether the member has yet to catch up after a pause, a time without a leader, or a snapshot. */
  get isCatchingUp(): boolean {
    return this.#interruptedMs !== undefined
  }

  /** The highest index that the cluster is known to have committed. */
  get clusterIndex(): number {
    const { loop } = this.#parts
    return Math.max(loop.committedIndex, loop.probe.index)
  }

  /** The first stage that has waited for at least `limitMs`. */
  stall(limitMs: number): Stall | undefined {
    for (const stage of STAGES) {
      const { ms } = this.#stages[stage]
      if (ms >= Math.max(limitMs, this.#excusedMs(stage))) return { stage, ms }
    }
    return undefined
  }

  #excusedMs(stage: Stage): number {
    if (stage === 'replacement') return CATCH_UP * this.#parts.stallMs
    return stage === 'database' && this.#isBehindDefragment ? DEFRAGMENT_MS : 0
  }

  /** The longest recent step of this member's own work: a sync, a commit, an entry, or a pause of the process. */
  get slowestWorkMs(): number {
    return Math.max(this.#slowestWork.value, this.#pausedMs())
  }

  #pausedMs(): number {
    return this.#parts.clock.monotonicMs() - this.#sampledMs - this.#parts.heartbeatMs
  }

  /** The longest recent wait for a quorum to sync an entry. */
  get slowestCommitMs(): number {
    return this.#slowestCommit.value
  }
}

class Wait {
  ms = 0
  readonly #intervalMs: number
  #position: number | undefined

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /** @param position changes whenever some of the work is done */
  sample(isWaiting: boolean, position: number): void {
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
