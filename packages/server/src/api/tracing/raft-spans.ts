import type { Clock } from '@etcd-ts/platform'
import type { Entry } from '@etcd-ts/raft'
import { SpanStatusCode } from '@opentelemetry/api'
import type { Waiter } from '../../consensus/raft/proposals.ts'
import type { RaftTracer } from '../../consensus/raft/raft-tracer.ts'
import type { PendingRead } from '../../consensus/raft/read-index.ts'
import type { TimedSpan } from './timed-span.ts'

/** A WAL write of the entries from `firstIndex` on, with its sync. */
interface Append {
  readonly firstIndex: number
  readonly startMs: number
  endMs: number | undefined
}

/** An entry that is applied after more appends than this gets no span for its sync. */
const APPENDS_MAX = 1024

/**
 * Adds the spans `raft`, `wal_sync`, `apply` and `read_index` to traced calls. A member learns the index of its proposal
 * only when it applies the entry, so it remembers its recent appends.
 */
export class RaftSpans implements RaftTracer {
  /** The span of the call whose handler is running, if that is traced. */
  parent: TimedSpan | undefined
  readonly #clock: Clock
  readonly #proposals = new Map<Waiter, { readonly parent: TimedSpan; readonly raft: TimedSpan }>()
  readonly #appends: Append[] = []
  #index = 0
  #applyStartMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  proposed(waiter: Waiter): void {
    const { parent } = this
    if (parent !== undefined) this.#proposals.set(waiter, { parent, raft: parent.child('raft') })
  }

  appending([first]: readonly Entry[]): (() => void) | undefined {
    if (this.#proposals.size === 0 || first === undefined) return undefined
    const append: Append = { firstIndex: first.index, startMs: this.#clock.monotonicMs(), endMs: undefined }
    if (this.#appends.push(append) > APPENDS_MAX) this.#appends.shift()
    return () => (append.endMs = this.#clock.monotonicMs())
  }

  applying(index: number): void {
    if (this.#proposals.size === 0) return
    this.#index = index
    this.#applyStartMs = this.#clock.monotonicMs()
  }

  settled(waiter: Waiter, isApplied: boolean): void {
    const proposal = this.#proposals.get(waiter)
    if (proposal === undefined) return
    this.#proposals.delete(waiter)
    const { parent, raft } = proposal
    if (!isApplied) {
      raft.span.setStatus({ code: SpanStatusCode.ERROR })
      raft.end()
      return
    }
    const append = this.#appends.findLast(({ firstIndex }) => firstIndex <= this.#index)
    parent.child('apply', { index: this.#index }, this.#applyStartMs).end()
    if (append !== undefined)
      raft.child('wal_sync', {}, append.startMs).end(append.endMs ?? this.#applyStartMs)
    raft.end(this.#applyStartMs)
  }

  reading(read: PendingRead): PendingRead {
    const wait = this.parent?.child('read_index')
    if (wait === undefined) return read
    return {
      deadlineMs: read.deadlineMs,
      get ended() {
        return read.ended === true
      },
      ready() {
        wait.end()
        read.ready()
      },
      readyBefore(index) {
        const isDone = read.readyBefore?.(index) === true
        if (isDone) wait.end()
        return isDone
      },
      failed(error) {
        wait.end()
        read.failed(error)
      },
    }
  }
}
