import {
  type BRANCH,
  ELEMENT_BYTES,
  LEAF,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  pagesFor,
  writePageNumber,
} from './format.ts'

const FIELDS = 3

export class OpenPage {
  readonly #kind: typeof BRANCH | typeof LEAF
  /** Three numbers per element: flags (leaf) or child page (branch), key length, value length. Those past `count` are stale. */
  readonly #fields: number[] = []
  /** The concatenated keys and values. */
  #data = new Uint8Array(PAGE_BYTES)
  #dataLength = 0
  count = 0

  constructor(kind: typeof BRANCH | typeof LEAF) {
    this.#kind = kind
  }

  get byteLength(): number {
    return this.headBytes + this.#dataLength
  }

  /** The length of the header and the elements, which precede `data`. */
  get headBytes(): number {
    return PAGE_HEADER_BYTES + this.count * ELEMENT_BYTES
  }

  /** The keys and values. Valid until the page is modified. */
  get data(): Uint8Array {
    return this.#data.subarray(0, this.#dataLength)
  }

  /** Whether an element with `rowBytes` of key and value would need another overflow page. */
  growsWith(rowBytes: number): boolean {
    const { byteLength } = this
    return pagesFor(byteLength + ELEMENT_BYTES + rowBytes) > pagesFor(byteLength)
  }

  /** @param field the flags of a leaf element, or the child page of a branch element */
  add(field: number, key: Uint8Array, value: Uint8Array): void {
    this.reserve(field, key.length, value.length)
    this.#data.set(key, this.#dataLength - value.length - key.length)
    this.#data.set(value, this.#dataLength - value.length)
  }

  /** Adds an element whose bytes are unspecified until `fill` is called. */
  reserve(field: number, keyLength: number, valueLength: number): void {
    const end = this.#dataLength + keyLength + valueLength
    if (end > this.#data.length) {
      const data = new Uint8Array(2 * end)
      data.set(this.data)
      this.#data = data
    }
    this.#dataLength = end
    const at = FIELDS * this.count++
    this.#fields[at] = field
    this.#fields[at + 1] = keyLength
    this.#fields[at + 2] = valueLength
  }

  /** @param row the key of the last element, followed by its value */
  fill(row: Uint8Array): void {
    this.#data.set(row, this.#dataLength - row.length)
  }

  firstKey(): Uint8Array {
    const key = new Uint8Array(this.#fields[1]!)
    // `slice` would allocate outside the heap, which costs more than this loop for a short key.
    for (let i = 0; i < key.length; i++) key[i] = this.#data[i]!
    return key
  }

  takeLast(): { readonly page: number; readonly key: Uint8Array } {
    const at = FIELDS * --this.count
    const end = this.#dataLength
    this.#dataLength -= this.#fields[at + 1]!
    return { page: this.#fields[at]!, key: this.#data.slice(this.#dataLength, end) }
  }

  /** @param page the page number, or 0 for the page of an inline bucket */
  encode(page: number): Buffer {
    const bytes = Buffer.alloc(this.byteLength)
    this.writeHead(new DataView(bytes.buffer, bytes.byteOffset), page)
    bytes.set(this.data, this.headBytes)
    return bytes
  }

  /** Writes the first `headBytes` of the encoded page. */
  writeHead(out: DataView, page: number): void {
    writePageNumber(out, page, 0)
    out.setUint16(8, this.#kind, true)
    out.setUint16(10, this.count, true)
    out.setUint32(12, pagesFor(this.byteLength) - 1, true)
    const { headBytes } = this
    let dataAt = headBytes
    for (let i = 0, at = PAGE_HEADER_BYTES; at < headBytes; i += FIELDS, at += ELEMENT_BYTES) {
      const field = this.#fields[i]!
      const keyLength = this.#fields[i + 1]!
      const valueLength = this.#fields[i + 2]!
      if (this.#kind === LEAF) {
        out.setUint32(at, field, true)
        out.setUint32(at + 4, dataAt - at, true)
        out.setUint32(at + 8, keyLength, true)
        out.setUint32(at + 12, valueLength, true)
      } else {
        out.setUint32(at, dataAt - at, true)
        out.setUint32(at + 4, keyLength, true)
        writePageNumber(out, field, at + 8)
      }
      dataAt += keyLength + valueLength
    }
  }

  clear(): void {
    this.#dataLength = 0
    this.count = 0
  }
}
