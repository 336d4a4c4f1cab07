/** Bbolt files in memory. */
import { BackendError } from '../error.ts'
import type { StoreReader } from '../row-store.ts'
import { encodeBbolt, measureBbolt, sizeOf } from '../bbolt/encode.ts'
import type { BboltSource } from '../bbolt/format.ts'
import { BboltReader } from '../bbolt/reader.ts'

export function sourceOf(bytes: Uint8Array): BboltSource {
  return {
    path: 'memory',
    size: () => bytes.length,
    readAt(out, position) {
      const part = bytes.subarray(position, position + out.length)
      out.set(part)
      return part.length
    },
  }
}

export type Rows = [key: string, value: string][]

/** All rows of a file, by bucket, as Latin-1 text. @throws BackendError */
export function readAll(file: Uint8Array): Map<string, Rows> {
  const reader = new BboltReader(sourceOf(file))
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1')
  const buckets = new Map<string, Rows>()
  for (const bucket of reader.buckets()) {
    const rows: Rows = []
    for (const { key, value } of reader.rows(bucket)) rows.push([text(key), text(value)])
    buckets.set(bucket.name, rows)
  }
  return buckets
}

/** Describes why a file is invalid, or returns undefined. Errors that are not about the file are rethrown. */
export function faultOf(file: Uint8Array): string | undefined {
  try {
    readAll(file)
    return undefined
  } catch (error) {
    if (error instanceof BackendError && (error.reason === 'corruptFile' || error.reason === 'foreignFile')) {
      return error.message
    }
    throw error
  }
}

export function encodeAll(reader: StoreReader): Buffer {
  const measuring = measureBbolt(reader)
  let step = measuring.next()
  while (step.done !== true) step = measuring.next()
  const file = Buffer.concat([...encodeBbolt(reader, step.value)])
  if (file.length !== sizeOf(step.value)) throw new Error('the file is not as long as it was said to be')
  return file
}

/** Presents in-memory rows as a store. */
export function storeOf(buckets: ReadonlyMap<string, Rows>): StoreReader {
  const tables = new Map(
    [...buckets].map(([name, rows]) => [
      name,
      rows
        .map(([key, value]) => [Buffer.from(key, 'latin1'), Buffer.from(value, 'latin1')] as const)
        .sort(([a], [b]) => Buffer.compare(a, b)),
    ]),
  )
  return {
    peek: () => undefined,
    scan(bucket, from, _to, visit) {
      const rows = tables.get(bucket) ?? []
      let low = 0
      let high = rows.length
      while (low < high) {
        const middle = (low + high) >>> 1
        if (Buffer.compare(rows[middle]![0], from) < 0) low = middle + 1
        else high = middle
      }
      for (; low < rows.length; low++) if (!visit(...rows[low]!)) return
    },
  }
}
