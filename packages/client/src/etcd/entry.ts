import { withToJson } from './to-json.ts'

/** A key with its value and metadata. `JSON.stringify` writes `lease` as a decimal string, and bytes as base64. */
export interface Entry<Value = string> {
  /** The key, relative to the store's prefix. */
  readonly key: string
  /** The value, decoded by the store's codec. */
  readonly value: Value
  /** The mod revision: the revision of the key's last change. Pass it to `ifRevision`. */
  readonly revision: number
  /** The create revision. A key that is deleted and put again gets a new one. */
  readonly created: number
  /** The number of puts since the key was created, starting at 1. */
  readonly version: number
  /** The ID of the attached lease, or `0n`. */
  readonly lease: bigint
}

/**
 * The result of reading a key that does not exist. It is an object and therefore truthy: test `value === undefined`,
 * or use `exists`. Passing its `revision` of 0 to `ifRevision` requires that the key still does not exist.
 */
export interface Missing {
  /** The key, relative to the store's prefix. */
  readonly key: string
  readonly value: undefined
  readonly revision: 0
  readonly created: 0
  readonly version: 0
  readonly lease: 0n
}

export function missing(key: string): Missing {
  return withToJson({ key, value: undefined, revision: 0, created: 0, version: 0, lease: 0n })
}
