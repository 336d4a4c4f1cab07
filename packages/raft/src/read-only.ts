import type { Message } from './messages.ts'

/** How a leader confirms that it is still the leader before it serves a read at its commit index. */
export type ReadOnlyOption =
  /** With a round of heartbeats. This does not depend on clocks. */
  | 'safe'
  /** With the leader lease, which is safe only if clock drift is bounded. Requires `checkQuorum`. */
  | 'leaseBased'

/** A read may be served once `index` is applied. `requestCtx` is the context that was passed to `readIndex`. */
export interface ReadState {
  readonly index: number
  readonly requestCtx: Uint8Array
}

/** A read request that a quorum has confirmed. */
export interface ConfirmedRead {
  readonly request: Message
  readonly index: number
}

interface PendingRead extends ConfirmedRead {
  readonly key: string
  readonly round: number
  /** `round`, encoded for heartbeats. */
  readonly context: Uint8Array
  readonly acks: Map<bigint, boolean>
}

/**
 * The reads of the current term that wait for a round of heartbeats, oldest first. When a quorum acknowledges a
 * round, its read and all older ones are confirmed.
 *
 * Heartbeats carry the round number, which followers echo. The reader's own context would be unsafe: a duplicated
 * request would start two indistinguishable rounds, and delayed responses to the first, sent before a new leader was
 * elected, would confirm the second.
 */
export class PendingReads {
  #queue: PendingRead[] = []
  readonly #byKey = new Map<string, PendingRead>()
  #rounds = 0

  /** The context for periodic heartbeats: the newest round, which is thereby retried if its heartbeats were lost. */
  get newestContext(): Uint8Array | undefined {
    return this.#queue.at(-1)?.context
  }

  /**
   * Starts a round for `request`, unless it already has one.
   *
   * @param self the leader's id, which counts as acknowledged
   * @returns the context for the heartbeats of that round
   */
  add(request: Message, index: number, self: bigint): Uint8Array {
    const key = keyOf(request)
    const known = this.#byKey.get(key)
    if (known !== undefined) return known.context
    const round = ++this.#rounds
    const read: PendingRead = {
      key,
      request,
      index,
      round,
      context: contextOf(round),
      acks: new Map([[self, true]]),
    }
    this.#byKey.set(key, read)
    this.#queue.push(read)
    return read.context
  }

  /** Records that `from` acknowledged a round. @returns all its acknowledgements, or undefined if it is not pending */
  acknowledge(from: bigint, context: Uint8Array): ReadonlyMap<bigint, boolean> | undefined {
    return this.#queue[this.#positionOf(context)]?.acks.set(from, true)
  }

  /** Removes and returns the reads of the given round and of all older ones. */
  take(context: Uint8Array): readonly ConfirmedRead[] {
    const taken = this.#queue.splice(0, this.#positionOf(context) + 1)
    for (const { key } of taken) this.#byKey.delete(key)
    return taken
  }

  /** Round numbers in the queue are consecutive. @returns -1 if the round is not pending */
  #positionOf(context: Uint8Array): number {
    const first = this.#queue[0]
    if (first === undefined || context.length !== CONTEXT_LENGTH) return -1
    const view = new DataView(context.buffer, context.byteOffset, CONTEXT_LENGTH)
    const at = view.getFloat64(0) - first.round
    return at >= 0 && at < this.#queue.length ? at : -1
  }
}

const CONTEXT_LENGTH = 8

function contextOf(round: number): Uint8Array {
  const context = new Uint8Array(CONTEXT_LENGTH)
  new DataView(context.buffer).setFloat64(0, round)
  return context
}

function keyOf({ from, entries }: Message): string {
  let key = `${from}/`
  for (const byte of entries[0]?.data ?? []) key += String.fromCharCode(byte)
  return key
}
