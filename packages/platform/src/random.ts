import { randomBytes, randomInt } from 'node:crypto'

/** The source of randomness. Simulations inject a seeded one. */
export interface Random {
  /** Returns an integer in `[0, bound)`; `bound` must be at most 2^48. */
  below(bound: number): number
  /** Returns `length` random bytes, owned by the caller. */
  bytes(length: number): Uint8Array
}

/** Cryptographically secure randomness. */
export const systemRandom: Random = {
  below: (bound) => randomInt(bound),
  bytes: (length) => randomBytes(length),
}
