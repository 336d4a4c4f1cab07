import { isRevisionKey, readMain, readSub } from './revision-key.ts'

const BLOCK_ROWS = 1024

/** A row is six words, of which the first two are its main revision as a float. */
const WORDS = 6
const SUB = 2
const ID = 3
const PLACE = 4
const CHECKSUM = 5

class Block {
  readonly words = new Uint32Array(WORDS * BLOCK_ROWS)
  readonly floats = new Float64Array(this.words.buffer)
  /** The rows are `words[start, end)`. */
  start = 0
  end = 0
  next: Block | undefined
}

/**
 * A queue of the rows with long values that a start or a compaction has read and verified, in key order and without tombstones. Rows
 * never change, so this is all that the next compaction needs to know of those that it keeps. It moves them to a new queue, so each
 * takes its 24 bytes only once.
 */
export class VerifiedRows {
  /** No block is empty. */
  #first: Block | undefined
  #last: Block | undefined

  /** @param id that of the row's key in the index, which stays valid until a compaction has removed the row */
  push(main: number, sub: number, id: number, place: number, checksum: number): void {
    if (this.#last === undefined || this.#last.end === WORDS * BLOCK_ROWS) this.#link(new Block())
    const block = this.#last!
    const { words, end } = block
    block.floats[end / 2] = main
    words[end + SUB] = sub
    words[end + ID] = id
    words[end + PLACE] = place
    words[end + CHECKSUM] = checksum
    block.end += WORDS
  }

  /** Appends the rows of `later`, which must not be used again. */
  append(later: VerifiedRows): void {
    if (later.#first !== undefined) this.#link(later.#first, later.#last)
  }

  #link(first: Block, last = first): void {
    if (this.#last === undefined) this.#first = first
    else this.#last.next = first
    this.#last = last
  }

  /** Whether the first row has this key and place, either of which may be corrupt. If so, `id` and `checksum` describe it. */
  startsWith(key: Uint8Array, place: number): boolean {
    return isRevisionKey(key) && this.#compareFirst(key) === 0 && this.#word(PLACE) === place >>> 0
  }

  get id(): number {
    return this.#word(ID)
  }

  get checksum(): number {
    return this.#word(CHECKSUM)
  }

  /** Returns the `id` of the row with `key`, or 0. It searches from the front. */
  idOf(key: Uint8Array): number {
    const [main, sub] = [readMain(key), readSub(key)]
    for (let block = this.#first; block !== undefined; block = block.next) {
      for (let at = block.start; at < block.end; at += WORDS) {
        const difference = block.floats[at / 2]! - main || block.words[at + SUB]! - sub
        if (difference >= 0) return difference === 0 ? block.words[at + ID]! : 0
      }
    }
    return 0
  }

  /** Drops the rows up to and including `key`. */
  dropThrough(key: Uint8Array): void {
    while (this.#compareFirst(key) <= 0) {
      const block = this.#first!
      if ((block.start += WORDS) < block.end) continue
      this.#first = block.next
      if (block.next === undefined) this.#last = undefined
    }
  }

  #word(offset: number): number {
    return this.#first!.words[this.#first!.start + offset]!
  }

  /** An empty queue sorts after every key. */
  #compareFirst(key: Uint8Array): number {
    const block = this.#first
    if (block === undefined) return 1
    return block.floats[block.start / 2]! - readMain(key) || this.#word(SUB) - readSub(key)
  }
}
