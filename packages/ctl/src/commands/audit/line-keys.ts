import { bytesOf, isOpenEnd } from '@etcd-ts/api'
import { prefixEnd } from '@etcd-ts/client'
import type { AuditLine } from './audit-lines.ts'

/** As in a request, a missing `rangeEnd` means the single key. */
interface Range {
  readonly key: Uint8Array
  readonly rangeEnd?: Uint8Array
}

const V2_KEYS = '/v2/keys'
/** The read-only fields of a transaction. */
const READS = ['compare', 'request_range']

/** Whether the entry records a write to a key in `range`, or a denied request for one. */
export function isAbout(line: AuditLine, range: Range): boolean {
  return rangesOf(line).some((other) => overlap(other, range))
}

function rangesOf({ method, request, result, succeeded }: AuditLine): Range[] {
  const { path, success, failure, ...fields } = request as Record<string, unknown>
  if (typeof path === 'string') return path.startsWith(V2_KEYS) ? v2Ranges(method, path) : []
  // Only one branch ran. The log does not record the outcome of nested transactions, so both of their branches count.
  const branches = succeeded === undefined ? { success, failure } : succeeded ? { success } : { failure }
  return rangesIn({ ...fields, ...branches }, result === 'ok' ? READS : [])
}

/** Collects the keys and ranges of a request recursively. @param skipped names of fields to ignore */
function rangesIn(part: unknown, skipped: readonly string[]): Range[] {
  if (typeof part !== 'object' || part === null) return []
  const { key, range_end: rangeEnd } = part as { key?: unknown; range_end?: unknown }
  const inner = Object.entries(part).filter(([name]) => !skipped.includes(name))
  const ranges = inner.flatMap(([, value]) => rangesIn(value, skipped))
  if (typeof key === 'string')
    ranges.push({ key: bytesOf(key), ...(typeof rangeEnd === 'string' && { rangeEnd: bytesOf(rangeEnd) }) })
  return ranges
}

/** Deleting a v2 directory also deletes every key under it. */
function v2Ranges(method: string, path: string): Range[] {
  const key = bytesOf(path.slice(V2_KEYS.length))
  const below = Buffer.concat([key, Buffer.from('/')])
  return method === 'DELETE' ? [{ key }, { key: below, rangeEnd: prefixEnd(below) }] : [{ key }]
}

function overlap(a: Range, b: Range): boolean {
  return isBelowEnd(a.key, b) && isBelowEnd(b.key, a)
}

/** Whether a key comes before the end of a range. */
function isBelowEnd(key: Uint8Array, { key: from, rangeEnd }: Range): boolean {
  if (rangeEnd === undefined || rangeEnd.length === 0) return Buffer.compare(key, from) <= 0
  return isOpenEnd(rangeEnd) || Buffer.compare(key, rangeEnd) < 0
}
