import { type etcdserverpb, sizeOfPayload } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import { KVS_TAG, PackedPairs } from '../rows/packed-pairs.ts'
import type { Rows } from '../rows/rows.ts'
import { untilAborted } from './pins.ts'
import { type RangeEnding, type TakeRow, readInSteps } from './range.ts'

const PART_BYTES = 1024 * 1024

/**
 * Reads a range with its values part by part, so that it is never in memory as a whole. The caller must pin `revision`.
 * The tasks throw ApiError `stopped` if the store has closed or its rows were replaced.
 */
export class RangeCursor {
  readonly revision: number
  readonly #request: etcdserverpb.RangeRequest
  readonly #rows: Rows
  readonly #signal: AbortSignal
  readonly #steps: Task<RangeEnding>
  #part = new PackedPairs(KVS_TAG)

  constructor(request: etcdserverpb.RangeRequest, revision: number, rows: Rows, signal: AbortSignal) {
    this.revision = revision
    this.#request = request
    this.#rows = rows
    this.#signal = signal
    this.#steps = this.#visit((id, main, sub) => rows.pack(id, main, sub, this.#part))
  }

  /** Finds the exact size of all parts in the index. */
  *measure(): Task<RangeEnding & { readonly bytes: number }> {
    let bytes = 0
    const ending = yield* this.#visit((id) => {
      bytes += 1 + sizeOfPayload(this.#rows.index.rowLengthAt(id, this.revision))
      return 0
    })
    return { ...ending, bytes }
  }

  /** @returns the next pairs, or none at the end */
  *next(): Task<PackedPairs> {
    const part = (this.#part = new PackedPairs(KVS_TAG))
    while (part.bytes < PART_BYTES && this.#steps.next().done !== true) yield
    return part
  }

  *#visit(take: TakeRow): Task<RangeEnding> {
    this.#signal.throwIfAborted()
    return yield* untilAborted(readInSteps(this.#request, this.#rows, this.revision, take), this.#signal)
  }
}
