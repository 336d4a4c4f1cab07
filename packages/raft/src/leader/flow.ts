/**
 * Flow control towards one follower.
 *
 * | from                 | to         | when                                                      |
 * | -------------------- | ---------- | --------------------------------------------------------- |
 * | searching            | streaming  | the follower accepts an append                            |
 * | streaming            | searching  | it rejects one, or the transport has dropped one          |
 * | searching, streaming | installing | the entries that it needs have been compacted             |
 * | installing           | searching  | the transport has delivered the snapshot, or has given up |
 * | installing           | streaming  | the follower acknowledges the snapshot                    |
 */
import type { RaftLog } from '../log/raft-log.ts'
import type { Limits } from '../options.ts'

/** `next` is the first entry of the next append. While `isWaiting`, nothing is sent until the follower responds. */
export type Flow = Searching | Streaming | Installing

/** It is not known where the logs match, so one append at a time tries an index. */
export interface Searching {
  readonly kind: 'searching'
  readonly next: number
  isWaiting: boolean
}

/** The logs match, so appends follow each other without waiting for responses (dissertation, section 10.2.2). */
export interface Streaming {
  readonly kind: 'streaming'
  readonly window: Window
  next: number
  isWaiting: boolean
}

/** A snapshot is on its way, which includes at least `index`. */
export interface Installing {
  readonly kind: 'installing'
  readonly index: number
}

/** The most that flow control lets through to the follower now. */
export function planFor(flow: Flow, log: RaftLog): 'nothing' | 'emptyAppend' | 'entries' | 'snapshot' {
  if (flow.kind === 'installing' || flow.isWaiting) return 'nothing'
  if (flow.next < log.firstIndex) return 'snapshot'
  if (flow.next > log.lastIndex || (flow.kind === 'streaming' && flow.window.isFull)) return 'emptyAppend'
  return 'entries'
}

/** The appends that have been streamed to the follower, until they are acknowledged. */
export class Window {
  readonly appends: { readonly lastIndex: number; readonly bytes: number }[] = []
  readonly #limits: Limits
  #bytes = 0

  constructor(limits: Limits) {
    this.#limits = limits
  }

  get bytes(): number {
    return this.#bytes
  }

  get isFull(): boolean {
    return this.appends.length >= this.#limits.inflightMessages || this.#bytes >= this.#limits.inflightBytes
  }

  sent(lastIndex: number, bytes: number): void {
    this.appends.push({ lastIndex, bytes })
    this.#bytes += bytes
  }

  acknowledged(index: number): void {
    const { appends } = this
    while (appends.length > 0 && appends[0]!.lastIndex <= index) this.#bytes -= appends.shift()!.bytes
  }
}
