import { bytesOf, isOpenEnd, textOf } from '@etcd-ts/api'
import { prefixEnd } from '@etcd-ts/client'
import type { FlagSet, FlagSpec } from '../cli/flags.ts'
import { badArguments } from '../process/exit.ts'

/** As a key, the smallest possible one. As `rangeEnd`, no upper bound. */
const ZERO: Uint8Array = Buffer.of(0)

/** The range `[key, rangeEnd)`, or the single `key` if `rangeEnd` is empty. */
export interface PermissionRange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

export const rangeFlags: readonly FlagSpec[] = [
  { name: 'prefix', type: 'bool', usage: 'all keys that start with <key>' },
  { name: 'from-key', type: 'bool', usage: '<key> and all keys after it' },
]

/** Resolves `<key> [endkey]`, `--prefix` and `--from-key` to a key range. @throws ExitError */
export function permissionRange(flags: FlagSet, key: string, end: string | undefined): PermissionRange {
  const isPrefix = flags.bool('prefix')
  const isFromKey = flags.bool('from-key')
  if (isPrefix && isFromKey && (key === '' || end === undefined))
    throw badArguments('--from-key and --prefix flags are mutually exclusive')
  if (key === '' && end) throw badArguments('unexpected endkey argument with an empty key')
  // The empty key cannot exist, so the range starts at the smallest valid key.
  if (key === '') return { key: ZERO, rangeEnd: isPrefix || isFromKey ? ZERO : new Uint8Array() }
  if (end !== undefined && (isPrefix || isFromKey))
    throw badArguments(`unexpected endkey argument with --${isPrefix ? 'prefix' : 'from-key'} flag`)
  const bytes = bytesOf(key)
  if (isPrefix) return { key: bytes, rangeEnd: prefixEnd(bytes) }
  return { key: bytes, rangeEnd: isFromKey ? ZERO : bytesOf(end ?? '') }
}

/** A range like `[a, c)` or `[q, <open ended>`. */
export function rangeText(key: string, rangeEnd: Uint8Array): string {
  return isOpenEnd(rangeEnd) ? `[${key}, <open ended>` : `[${key}, ${textOf(rangeEnd)})`
}

/** The keys of a permission like `k`, `[a, c)` or `[p, q) (prefix p)`. */
export function permissionKeys({ key, rangeEnd }: PermissionRange): string {
  const text = textOf(key)
  if (rangeEnd.length === 0) return text
  const isPrefix = key.length > 0 && Buffer.compare(prefixEnd(key), rangeEnd) === 0
  return rangeText(text, rangeEnd) + (isPrefix ? ` (prefix ${text})` : '')
}
