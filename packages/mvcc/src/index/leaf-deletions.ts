import { Condition } from '@etcd-ts/platform'
import { invariant } from './invariant.ts'

/** The deletion of all keys of a leaf of the key order at once. */
export interface LeafDeletion {
  readonly leaf: number
  readonly main: number
  /** The sub-revision of the first key; the others follow in their order. */
  readonly sub: number
  /** The keys, once the index has the deletion of each. */
  ids: readonly number[] | undefined
}

/**
 * The deletions of whole leaves that are not complete. Each counts from the moment in which it is noted here:
 *
 *     noted -> each key gets its deletion in the index, at the latest when somebody looks for one of them -> the rows are written
 */
export class LeafDeletions {
  /** By leaf, those whose keys do not have it yet. */
  readonly #noted = new Map<number, LeafDeletion>()
  /** Those whose rows are not written, in their order. */
  readonly #unwritten = new Set<LeafDeletion>()
  /** The revision of the last one that was added. */
  #lastMain = 0
  readonly #finished = new Condition()

  add(leaf: number, main: number, sub: number): void {
    const deletion = { leaf, main, sub, ids: undefined }
    this.#noted.set(leaf, deletion)
    this.#unwritten.add(deletion)
    this.#lastMain = main
  }

  /** Whether the keys of any leaf still have to get their deletions. */
  get hasNoted(): boolean {
    return this.#noted.size > 0
  }

  /** The deletion that the keys of a leaf still have to get, if there is one. Such a leaf must keep its live keys and get no others. */
  notedFor(leaf: number): LeafDeletion | undefined {
    return this.#noted.get(leaf)
  }

  /** Whether all keys of a leaf are deleted at `atMain`, and do not have the deletion yet. */
  covers(leaf: number, atMain: number): boolean {
    const deletion = this.#noted.get(leaf)
    return deletion !== undefined && deletion.main <= atMain
  }

  /** The deletion that the keys of a leaf have to get now, if there is one. */
  take(leaf: number): LeafDeletion | undefined {
    const deletion = this.#noted.get(leaf)
    if (deletion !== undefined) this.#noted.delete(leaf)
    return deletion
  }

  /**
   * The last revision before the first one of which rows are missing; `newest` if there is none.
   *
   * @param from for somebody who reads from this revision on, and so may be past all that are missing
   */
  completeRevision(newest: number, from = 0): number {
    if (from > this.#lastMain) return newest
    for (const { main } of this.#unwritten) return main - 1
    return newest
  }

  /** The next leaf whose rows have to be written, if that is a deletion by revision `main`. */
  firstUnwritten(main: number): LeafDeletion | undefined {
    for (const deletion of this.#unwritten) return deletion.main === main ? deletion : undefined
    return undefined
  }

  /** The rows of a deletion have been written. */
  finish(deletion: LeafDeletion): void {
    this.#unwritten.delete(deletion)
    this.#finished.notify()
  }

  /** Resolves when the rows of all deletions up to `revision` are written. Rejects with the signal's reason. */
  async written(revision: number, signal: AbortSignal): Promise<void> {
    while (this.completeRevision(revision) < revision) await this.#finished.wait(signal)
  }

  /**
   * Asserts that deletions wait for their rows in the order of their revisions, and that no two keys get the same revision.
   *
   * @param liveKeysOf counts the keys of a leaf whose records are live
   */
  checkInvariants(liveKeysOf: (leaf: number) => number): void {
    let noted = 0
    let main = 0
    let subEnd = 0
    for (const deletion of this.#unwritten) {
      const { leaf, ids } = deletion
      const isNoted = this.#noted.get(leaf) === deletion
      invariant(isNoted === (ids === undefined), 'a deletion is noted until its keys have it', leaf)
      if (isNoted) noted++
      const count = ids?.length ?? liveKeysOf(leaf)
      invariant(count > 0, 'a deletion has keys', leaf)
      const isLater = deletion.main > main || (deletion.main === main && deletion.sub >= subEnd)
      invariant(isLater, 'the revisions of deletions ascend and do not overlap', leaf)
      main = deletion.main
      subEnd = deletion.sub + count
    }
    invariant(noted === this.#noted.size, 'the rows of a noted deletion are still to be written')
  }
}
