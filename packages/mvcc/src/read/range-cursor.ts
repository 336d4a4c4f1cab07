import { type etcdserverpb, sizeOfPayload } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import { KVS_TAG, PackedPairs } from '../rows/packed-pairs.ts'
import type { Rows } from '../rows/rows.ts'
import { type RangeEnding, readInSteps } from './range.ts'

const PART_BYTES = 1024 * 1024

/** Runs a read, and starts it again if a snapshot replaces the rows. */
type WithRows = (read: (rows: Rows) => Task<RangeEnding>) => Task<RangeEnding>

/**
 * Reads a range with its values part by part, so that it is never in memory as a whole. The caller must pin `revision`.
 * The tasks throw ApiError `stopped` if the store has closed, or has installed a snapshot that lacks the revision.
 */
export class RangeCursor {
  readonly revision: number
  readonly #request: etcdserverpb.RangeRequest
  readonly #withRows: WithRows
  readonly #steps: Task<RangeEnding>
  #part = new PackedPairs(KVS_TAG)

  constructor(request: etcdserverpb.RangeRequest, revision: number, withRows: WithRows) {
    this.revision = revision
    this.#request = request
    this.#withRows = withRows
    let packed = 0
    this.#steps = withRows((rows) => {
      let seen = 0
      return readInSteps(request, rows, revision, (id, main, sub) => {
        if (seen++ < packed) return 0
        packed++
        return rows.pack(id, main, sub, this.#part)
      })
    })
  }

  /** Finds the exact size of all parts in the index. */
  *measure(): Task<RangeEnding & { readonly bytes: number }> {
    let bytes = 0
    const ending = yield* this.#withRows((rows) => {
      bytes = 0
      const take = (id: number): number => {
        bytes += 1 + sizeOfPayload(rows.index.rowLengthAt(id, this.revision))
        return 0
      }
      return readInSteps(this.#request, rows, this.revision, take, { takesRows: false })
    })
    return { ...ending, bytes }
  }

  /** @returns the next pairs, or none at the end */
  *next(): Task<PackedPairs> {
    const part = (this.#part = new PackedPairs(KVS_TAG))
    while (part.bytes < PART_BYTES) {
      const next = this.#steps.next()
      if (next.done === true) break
      yield next.value
    }
    return part
  }
}
