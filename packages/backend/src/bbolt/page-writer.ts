import { FIRST_PAGE, PAGE_BYTES, pagesFor } from './format.ts'
import type { OpenPage } from './open-page.ts'

export const CHUNK_BYTES = 128 * 1024

/** Receives pages in the order in which they are in the file. */
export interface PageWriter {
  /** The first page that is not used yet. */
  readonly nextPage: number
  /** @returns the number of the page */
  write(page: OpenPage): number
}

/** Counts pages without writing them. */
export class PageCounter implements PageWriter {
  nextPage = FIRST_PAGE

  write(page: OpenPage): number {
    const number = this.nextPage
    this.nextPage += pagesFor(page.byteLength)
    return number
  }
}

/** Writes pages one after another into chunks of a fixed length. */
export class PageEncoder implements PageWriter {
  nextPage = FIRST_PAGE
  readonly #spare: ArrayBuffer[]
  #chunk: Buffer
  #at = 0
  /** Chunks that are full. */
  readonly full: Uint8Array[] = []

  /** @param spare memory of as many bytes as a chunk has, for new ones */
  constructor(spare: ArrayBuffer[] = []) {
    this.#spare = spare
    this.#chunk = this.#newChunk()
  }

  #newChunk(): Buffer {
    const memory = this.#spare.pop()
    return memory === undefined ? Buffer.allocUnsafeSlow(CHUNK_BYTES) : Buffer.from(memory)
  }

  write(page: OpenPage): number {
    const number = this.nextPage
    const { byteLength } = page
    const pages = pagesFor(byteLength)
    const [head, data] = page.encode(number)
    this.append(head)
    this.append(data)
    this.#fill(pages * PAGE_BYTES - byteLength)
    this.nextPage += pages
    return number
  }

  append(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length;) {
      const length = Math.min(bytes.length - from, CHUNK_BYTES - this.#at)
      this.#chunk.set(bytes.subarray(from, from + length), this.#at)
      this.#advance(length)
      from += length
    }
  }

  /** Appends zeros. They fit into the current chunk, because pages and chunks begin at multiples of the page size. */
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

  /** Ends the last chunk, even if it is not full. */
  end(): void {
    if (this.#at > 0) this.full.push(this.#chunk.subarray(0, this.#at))
    this.#at = 0
  }
}
