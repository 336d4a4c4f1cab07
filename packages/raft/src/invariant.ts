/** A Raft invariant is violated. The member must stop, because no further action is known to be safe. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError'
}

export function broken(text: string): never {
  throw new InvariantError(text)
}
