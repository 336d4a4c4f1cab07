import { FIRST_PAGE, PAGE_BYTES, pagesFor } from './format.ts'
import type { OpenPage } from './open-page.ts'

export const CHUNK_BYTES = 128 * 1024

export interface PageWriter {
  /** The first unallocated page. */
  readonly nextPage: number
  /** False if only the lengths of keys and values matter. */
  readonly needsContent: boolean
  /** @returns the page number */
  write(page: OpenPage): number
}

export class PageCounter implements PageWriter {
  readonly needsContent = false
  nextPage = FIRST_PAGE

  write(page: OpenPage): number {
    const number = this.nextPage
    this.nextPage += pagesFor(page.byteLength)
    return number
  }
}

/** Serializes pages into chunks of `CHUNK_BYTES`. */
export class PageEncoder implements PageWriter {
  readonly needsContent = true
  nextPage = FIRST_PAGE
  readonly #spare: ArrayBuffer[]
  #chunk: Uint8Array
  #at = 0
  /** Scratch space for a page head. Elements fit: past the first few, `PageTree` adds only those that fit in the last page's padding. */
  readonly #head = new Uint8Array(PAGE_BYTES)
  readonly #headView = new DataView(this.#head.buffer)
  /** Completed chunks, which the caller removes. */
  readonly full: Uint8Array[] = []

  /** @param spare a pool of buffers of `CHUNK_BYTES` to reuse */
  constructor(spare: ArrayBuffer[] = []) {
    this.#spare = spare
    this.#chunk = this.#newChunk()
  }

  #newChunk(): Uint8Array {
    const memory = this.#spare.pop()
    return new Uint8Array(memory ?? Buffer.allocUnsafeSlow(CHUNK_BYTES).buffer)
  }

  write(page: OpenPage): number {
    const number = this.nextPage
    const { byteLength } = page
    const pages = pagesFor(byteLength)
    page.writeHead(this.#headView, number)
    this.append(this.#head.subarray(0, page.headBytes))
    this.append(page.data)
    this.#fill(pages * PAGE_BYTES - byteLength)
    this.nextPage += pages
    return number
  }

  append(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length;) {
      const length = Math.min(bytes.length - from, CHUNK_BYTES - this.#at)
      this.#chunk.set(length === bytes.length ? bytes : bytes.subarray(from, from + length), this.#at)
      this.#advance(length)
      from += length
    }
  }

  /**
   * Appends padding. It always fits in the current chunk, because pages and chunks start at multiples of the page
   * size.
   */
  #fill(length: number): void {
    this.#chunk.fill(0, this.#at, this.#at + length)
    this.#advance(length)
  }

  #advance(length: number): void {
    this.#at += length
    if (this.#at < CHUNK_BYTES) return
    this.full.push(this.#chunk)
    this.#chunk = this.#newChunk()
    this.#at = 0
  }

  end(): void {
    if (this.#at > 0) this.full.push(this.#chunk.subarray(0, this.#at))
    this.#at = 0
  }
}
