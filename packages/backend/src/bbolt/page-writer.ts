import type { ChunkWriter } from '../chunk-writer.ts'
import { FIRST_PAGE, PAGE_BYTES, pagesFor } from './format.ts'
import type { OpenPage } from './open-page.ts'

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

export class PageEncoder implements PageWriter {
  readonly needsContent = true
  nextPage = FIRST_PAGE
  readonly #chunks: ChunkWriter
  /** Scratch space for a page head. Elements fit: past the first few, `PageTree` adds only those that fit in the last page's padding. */
  readonly #head = new Uint8Array(PAGE_BYTES)
  readonly #headView = new DataView(this.#head.buffer)

  constructor(chunks: ChunkWriter) {
    this.#chunks = chunks
  }

  write(page: OpenPage): number {
    const number = this.nextPage
    const { byteLength } = page
    const pages = pagesFor(byteLength)
    page.writeHead(this.#headView, number)
    this.#chunks.append(this.#head.subarray(0, page.headBytes))
    this.#chunks.append(page.data)
    // The padding fits in the current chunk, because pages and chunks start at multiples of the page size.
    this.#chunks.pad(pages * PAGE_BYTES - byteLength)
    this.nextPage += pages
    return number
  }
}
