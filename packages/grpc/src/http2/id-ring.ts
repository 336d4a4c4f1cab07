const SIZE = 256

/**
 * The ids of the most recently closed streams. They distinguish a frame that was in flight from a protocol violation.
 */
export class IdRing {
  #ids: Int32Array | undefined
  #next = 0

  add(id: number): void {
    this.#ids ??= new Int32Array(SIZE)
    this.#ids[this.#next] = id
    this.#next = (this.#next + 1) & (SIZE - 1)
  }

  has(id: number): boolean {
    return this.#ids !== undefined && this.#ids.includes(id)
  }
}
