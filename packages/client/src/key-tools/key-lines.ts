/** Two halves of a hash, and a line number that is 0 in a free slot. */
const SLOT = 3

/**
 * The line of each key of a file, in 16 to 32 bytes per key however long the keys are: an open-addressing table of
 * 64-bit hashes. A collision reports a false duplicate or spares a key from pruning, so it loses no data, and the
 * random seeds keep it from recurring.
 */
export class KeyLines {
  readonly #seeds = crypto.getRandomValues(new Int32Array(2))
  #slots = new Int32Array(SLOT * 1024)
  #size = 0

  /** @returns the earlier line of `key`, or undefined if it is new */
  add(key: Uint8Array, line: number): number | undefined {
    if (++this.#size > (0.75 * this.#slots.length) / SLOT) this.#grow()
    const [low, high] = this.#hash(key)
    return this.#put(low, high, line) || undefined
  }

  has(key: Uint8Array): boolean {
    return this.#slots[this.#find(...this.#hash(key)) + 2] !== 0
  }

  #hash(key: Uint8Array): [low: number, high: number] {
    let low = this.#seeds[0]!
    let high = this.#seeds[1]!
    for (let i = 0; i < key.length; i++) {
      low = Math.imul(low ^ key[i]!, 0x85ebca6b)
      high = Math.imul(high ^ low ^ (low >>> 15), 0xc2b2ae35)
      low ^= high ^= high >>> 13
    }
    return [low, high]
  }

  /** The offset of the slot with this hash, or else of the free slot for it. */
  #find(low: number, high: number): number {
    const slots = this.#slots
    let at = SLOT * (low & (slots.length / SLOT - 1))
    while (slots[at + 2] !== 0 && (slots[at] !== low || slots[at + 1] !== high))
      at = (at + SLOT) % slots.length
    return at
  }

  #put(low: number, high: number, line: number): number {
    const at = this.#find(low, high)
    const earlier = this.#slots[at + 2]!
    this.#slots[at] = low
    this.#slots[at + 1] = high
    this.#slots[at + 2] = line
    return earlier
  }

  #grow(): void {
    const old = this.#slots
    this.#slots = new Int32Array(2 * old.length)
    for (let at = 0; at < old.length; at += SLOT)
      if (old[at + 2] !== 0) this.#put(old[at]!, old[at + 1]!, old[at + 2]!)
  }
}
