import { broken } from '../invariant.ts'
import { dataBytes } from '../log/entry-size.ts'
import type { AppendResponse } from '../message-fields.ts'
import { type Entry, MessageType } from '../messages.ts'
import { type Flow, type Searching, type Streaming, Window, planFor } from './flow.ts'
import type { Host } from './host.ts'

/** What an entry that is read back from the log costs in memory, besides its data. */
const ENTRY_BYTES = 512

/** Replicates the leader's log to one other member. */
export class Link {
  readonly peer: bigint
  /** The peer's disk holds the leader's log up to here. */
  match = 0
  /** Whether the peer has responded since the leader last checked its quorum. */
  isActive = false
  /** The commit index that the peer will have after the messages sent so far, at best. */
  announced = 0
  flow: Flow
  readonly #host: Host

  /** @param next the first entry to try */
  constructor(host: Host, peer: bigint, next: number) {
    this.#host = host
    this.peer = peer
    this.flow = { kind: 'searching', next, isWaiting: false }
  }

  /** Sends what flow control allows. Even an empty append is useful: it carries the commit index, and reveals losses. */
  prompt(): void {
    if (this.feed()) return
    const { flow } = this
    if (flow.kind === 'installing' || planFor(flow, this.#host.log) !== 'emptyAppend') return
    this.#sendAppend(flow.next - 1, [])
    flow.isWaiting = flow.kind === 'streaming' && flow.window.isFull
  }

  /** Sends the next part of what the peer lacks, if flow control allows. @returns whether it did */
  feed(): boolean {
    const { flow } = this
    const plan = planFor(flow, this.#host.log)
    if (plan === 'entries' && flow.kind !== 'installing') this.#sendEntries(flow)
    // A snapshot is too expensive to send to a peer that may be down.
    else if (plan === 'snapshot' && this.isActive) this.#sendSnapshot()
    else return false
    return true
  }

  #sendEntries(flow: Searching | Streaming): void {
    const { log, options } = this.#host
    const entries = log.read(flow.next, log.lastIndex, options.limits.messageBytes)
    this.#sendAppend(flow.next - 1, entries)
    if (flow.kind === 'streaming') {
      flow.next += entries.length
      flow.window.sent(flow.next - 1, dataBytes(entries))
    }
    flow.isWaiting = flow.kind === 'searching' || flow.window.isFull
  }

  /** @param index the entry before `entries` */
  #sendAppend(index: number, entries: Entry[]): void {
    const host = this.#host
    const append = host.message(MessageType.MsgApp, this.peer)
    append.index = index
    append.logTerm =
      host.log.termAt(index) ?? broken(`an append follows entry ${index}, which is not in the log`)
    append.entries = entries
    append.commit = this.announced = host.log.committed
    host.send(append)
  }

  #sendSnapshot(): void {
    const index = this.#host.log.applied
    this.flow = { kind: 'installing', index }
    this.announced = index
    this.#host.send(this.#host.message(MessageType.MsgSnap, this.peer))
  }

  /** A heartbeat does not check that the logs match, so it commits only what the peer has acknowledged. */
  sendHeartbeat(context: Uint8Array | undefined): void {
    const heartbeat = this.#host.message(MessageType.MsgHeartbeat, this.peer)
    heartbeat.commit = this.announced = Math.min(this.match, this.#host.log.committed)
    heartbeat.context = context
    this.#host.send(heartbeat)
  }

  /** The peer is reachable, so whatever it has not acknowledged may have been lost. */
  onHeartbeatResponse(): void {
    const { flow } = this
    if (flow.kind === 'installing') return
    flow.isWaiting = false
    if (flow.kind === 'searching' || this.match < this.#host.log.lastIndex) this.prompt()
  }

  /** The peer holds the log through `index`. @returns false if that is no news */
  onAcknowledged(index: number): boolean {
    const { flow } = this
    if (index < this.match || (index === this.match && flow.kind !== 'searching')) return false
    this.match = index
    if (flow.kind === 'streaming') {
      flow.window.acknowledged(index)
      flow.next = Math.max(flow.next, index + 1)
      flow.isWaiting = false
    } else if (flow.kind === 'searching' || index + 1 >= this.#host.log.firstIndex)
      this.flow = {
        kind: 'streaming',
        next: index + 1,
        isWaiting: false,
        window: new Window(this.#host.options.limits),
      }
    return true
  }

  /** Sends what an acknowledgement has made possible: a commit index that the peer can now use, and more entries. */
  catchUp(): void {
    const { flow } = this
    if (flow.kind !== 'streaming') return
    const { log, options } = this.#host
    if (this.announced < Math.min(log.committed, flow.next - 1)) this.prompt()
    for (;;) {
      // Reading a whole window of applied entries at once would block the leader.
      const unacknowledgedBytes = flow.window.bytes + ENTRY_BYTES * (flow.next - 1 - this.match)
      if (flow.next <= log.applied && unacknowledgedBytes > options.limits.catchUpBytes) return
      if (!this.feed()) return
    }
  }

  /** The peer's log does not have the leader's entry at `index`. Rejections of earlier attempts are ignored. */
  onRejected({ index, rejectHint, logTerm }: AppendResponse): void {
    const { flow } = this
    if (flow.kind === 'streaming' && index > this.match) this.#search(this.match, false)
    else if (flow.kind === 'searching' && index === flow.next - 1) {
      // etcd 3.4 gives no term with its hint.
      const hint = logTerm === 0 ? rejectHint : this.#host.log.lastPossibleMatch(rejectHint, logTerm)
      // The peer has lost entries that it had acknowledged, and would otherwise never get them again.
      if (index === this.match && hint < index) this.match = 0
      this.#search(Math.max(this.match, Math.min(hint, index - 1)), false)
    } else return
    this.prompt()
  }

  /** The transport has dropped a message, so the rest of the stream would only be rejected. */
  onUnreachable(): void {
    if (this.flow.kind === 'streaming') this.#search(this.match, false)
  }

  /** Either way it waits for the peer, which is busy installing the snapshot, or may be down. */
  onSnapshotEnded(isDelivered: boolean): void {
    const { flow } = this
    if (flow.kind === 'installing') this.#search(Math.max(this.match, isDelivered ? flow.index : 0), true)
  }

  /** Tries next whether the logs match at `index`. */
  #search(index: number, isWaiting: boolean): void {
    this.flow = { kind: 'searching', next: index + 1, isWaiting }
    this.announced = Math.min(this.announced, index)
  }
}
