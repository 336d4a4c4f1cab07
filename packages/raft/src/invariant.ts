/** A Raft invariant is violated. The member must stop, because no further action is known to be safe. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError'
}

/** Asserts at compile time that a switch is exhaustive. */
export function unreachable(value: never): never {
  throw new InvariantError(`unexpected ${String(value)}`)
}

export function broken(text: string): never {
  throw new InvariantError(text)
}
