import type { HeaderField } from './header-field.ts'

/** The table of one direction (RFC 7541, 2.3.2). The newest entry has index 1; the oldest is evicted first. */
export class DynamicTable {
  #ring: (HeaderField | undefined)[] = new Array<HeaderField | undefined>(16).fill(undefined)
  /** Position of the newest entry in the ring. */
  #newest = 0
  #count = 0
  #size = 0
  #sizeMax: number

  /** Incremented on every change. Anything cached from table indexes is valid only for one epoch. */
  epoch = 0

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax
  }

  get count(): number {
    return this.#count
  }

  get size(): number {
    return this.#size
  }

  get sizeMax(): number {
    return this.#sizeMax
  }

  /** The entry at the 1-based `index`, or undefined. */
  get(index: number): HeaderField | undefined {
    if (index > this.#count) return undefined
    return this.#ring[(this.#newest + index - 1) & (this.#ring.length - 1)]
  }

  add(field: HeaderField): void {
    this.epoch++
    this.#evictTo(this.#sizeMax - field.size)
    // An entry larger than the table empties it and is not added (RFC 7541, 4.4).
    if (field.size > this.#sizeMax) return
    if (this.#count === this.#ring.length) this.#grow()
    this.#newest = (this.#newest - 1) & (this.#ring.length - 1)
    this.#ring[this.#newest] = field
    this.#count++
    this.#size += field.size
  }

  resize(sizeMax: number): void {
    this.epoch++
    this.#sizeMax = sizeMax
    this.#evictTo(sizeMax)
  }

  #evictTo(size: number): void {
    while (this.#count > 0 && this.#size > size) {
      const oldest = (this.#newest + this.#count - 1) & (this.#ring.length - 1)
      this.#size -= this.#ring[oldest]!.size
      this.#ring[oldest] = undefined
      this.#count--
    }
  }

  #grow(): void {
    const ring = new Array<HeaderField | undefined>(this.#ring.length * 2).fill(undefined)
    for (let i = 0; i < this.#count; i++) ring[i] = this.get(i + 1)
    this.#ring = ring
    this.#newest = 0
  }
}
