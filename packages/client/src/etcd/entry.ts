/** A key that is there. */
export interface Entry<Value = string> {
  /** As the store names it: below a prefix without the prefix. */
  readonly key: string
  /** As the store's codec reads it; text by default. */
  readonly value: Value
  /** Of the newest change; to be handed to `ifRevision`. */
  readonly revision: number
  /** Revision at which the key was created; deleting ends it. */
  readonly created: number
  /** How many times it has been put since it was created: 1 for a new key. */
  readonly version: number
  /** The lease that it ends with; 0n: none. */
  readonly lease: bigint
}

/**
 * A key that is not there. It is an object like an entry, and so counts as true: ask for `value === undefined`, or use
 * `exists()`. Its revision 0 says "must not exist" to `ifRevision`.
 */
export interface Missing {
  /** As the store names it. */
  readonly key: string
  readonly value: undefined
  readonly revision: 0
  readonly created: 0
  readonly version: 0
  readonly lease: 0n
}

export function missing(key: string): Missing {
  return { key, value: undefined, revision: 0, created: 0, version: 0, lease: 0n }
}
