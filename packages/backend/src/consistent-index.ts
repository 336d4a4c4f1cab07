import type { RowEditor } from './backend.ts'

/**
 * The last log entry applied to a backend. Stored as `consistent_index` and `term` in `meta`, each 8 bytes,
 * big-endian.
 */
export interface ConsistentIndex {
  readonly index: number
  readonly term: number
}

export const INDEX_ROW = 'consistent_index'
export const TERM_ROW = 'term'

/** Both numbers are 0 if no entry has been applied. */
export function readConsistentIndex(backend: Pick<RowEditor, 'get'>): ConsistentIndex {
  return { index: counter(backend, INDEX_ROW), term: counter(backend, TERM_ROW) }
}

/**
 * Must be called from the commit hook, so that the index commits atomically with the data and no entry is applied
 * twice after a restart.
 */
export function writeConsistentIndex(
  backend: Pick<RowEditor, 'put'>,
  { index, term }: ConsistentIndex,
): void {
  backend.put('meta', Buffer.from(INDEX_ROW), bytesOf(index))
  backend.put('meta', Buffer.from(TERM_ROW), bytesOf(term))
}

function counter(backend: Pick<RowEditor, 'get'>, name: string): number {
  const bytes = backend.get('meta', Buffer.from(name))
  return bytes === undefined ? 0 : Number(Buffer.from(bytes).readBigUInt64BE())
}

/** Decodes a value from another member or a file. @returns 0 if it is invalid */
export function decodeCounter(value: Uint8Array): number {
  if (value.length !== 8) return 0
  const number = Number(Buffer.from(value).readBigUInt64BE())
  return Number.isSafeInteger(number) ? number : 0
}

function bytesOf(value: number): Buffer {
  const bytes = Buffer.alloc(8)
  bytes.writeBigUInt64BE(BigInt(value))
  return bytes
}
