const BITS = 22

/** A set of revisions in a fixed space. Of those that were not added, it contains a share that grows with its size: 10% at 440,000. */
export class RevisionFilter {
  readonly #bits = new Uint8Array(1 << (BITS - 3))

  add(main: number, sub: number): void {
    const bit = bitOf(main, sub)
    this.#bits[bit >>> 3]! |= 1 << (bit & 7)
  }

  mayHave(main: number, sub: number): boolean {
    const bit = bitOf(main, sub)
    return (this.#bits[bit >>> 3]! & (1 << (bit & 7))) !== 0
  }
}

/** Consecutive revisions get neighbouring bits, which share a cache line. */
function bitOf(main: number, sub: number): number {
  return (main + (Math.imul(sub, 0x9e3779b1) >>> (32 - BITS))) & ((1 << BITS) - 1)
}
