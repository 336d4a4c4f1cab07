import { Condition, invariant } from '@etcd-ts/platform'

export interface LeafDeletion {
  readonly leaf: number
  readonly main: number
  /** The sub-revision of the first key; the others follow in key order. */
  readonly sub: number
  /** The deleted keys, once each has its tombstone in the index. */
  ids: readonly number[] | undefined
}

/**
 * The leaf deletions that are not complete yet. Each is visible to readers as soon as it is added, and has two more
 * stages:
 *
 * 1. Each key gets its tombstone in the index, at the latest when one of them is looked up.
 * 2. The tombstone rows are written to the backend.
 */
export class LeafDeletions {
  /** The deletions that are waiting for stage 1, by leaf. */
  readonly #pending = new Map<number, LeafDeletion>()
  /** The deletions that are waiting for stage 2, in revision order. */
  readonly #unwritten = new Set<LeafDeletion>()
  #lastMain = 0
  readonly #finished = new Condition()

  add(leaf: number, main: number, sub: number): void {
    const deletion = { leaf, main, sub, ids: undefined }
    this.#pending.set(leaf, deletion)
    this.#unwritten.add(deletion)
    this.#lastMain = main
  }

  get hasPending(): boolean {
    return this.#pending.size > 0
  }

  /** Returns the pending deletion of a leaf. While it has one, the leaf's set of live records must not change. */
  pendingFor(leaf: number): LeafDeletion | undefined {
    return this.#pending.get(leaf)
  }

  /** Whether a leaf has a pending deletion at or before `atMain`. */
  covers(leaf: number, atMain: number): boolean {
    const deletion = this.#pending.get(leaf)
    return deletion !== undefined && deletion.main <= atMain
  }

  /** Removes and returns the pending deletion of a leaf. The caller must add the tombstones to the index. */
  take(leaf: number): LeafDeletion | undefined {
    const deletion = this.#pending.get(leaf)
    if (deletion !== undefined) this.#pending.delete(leaf)
    return deletion
  }

  /**
   * Returns the last revision up to which all rows are written, at most `newest`.
   *
   * @param from the reader's start revision, which may be past all missing rows
   */
  completeRevision(newest: number, from = 0): number {
    if (from > this.#lastMain) return newest
    for (const { main } of this.#unwritten) return main - 1
    return newest
  }

  /** Returns the oldest deletion with unwritten rows, if it belongs to revision `main`. */
  firstUnwritten(main: number): LeafDeletion | undefined {
    for (const deletion of this.#unwritten) return deletion.main === main ? deletion : undefined
    return undefined
  }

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
    let pending = 0
    let main = 0
    let subEnd = 0
    for (const deletion of this.#unwritten) {
      const { leaf, ids } = deletion
      const isPending = this.#pending.get(leaf) === deletion
      invariant(isPending === (ids === undefined), 'a deletion is pending until its keys have it', leaf)
      if (isPending) pending++
      const count = ids?.length ?? liveKeysOf(leaf)
      invariant(count > 0, 'a deletion has keys', leaf)
      const isLater = deletion.main > main || (deletion.main === main && deletion.sub >= subEnd)
      invariant(isLater, 'the revisions of deletions ascend and do not overlap', leaf)
      main = deletion.main
      subEnd = deletion.sub + count
    }
    invariant(pending === this.#pending.size, 'the rows of a pending deletion are still to be written')
  }
}
