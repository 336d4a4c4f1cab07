import type { Bucket } from '@etcd-ts/backend'

const PAGE_BYTES = 4096
const HEADER_BYTES = 24
const MAIN_TABLE_AT = 96
const CHECKSUM_BYTES = 4

/** Reads the data file that a member has built from a row stream. The backend's `PageFile` describes its layout. */
export function* rowsOfDataFile(bytes: Uint8Array): Generator<[Bucket, { key: Buffer; value: Buffer }]> {
  const file = Buffer.from(bytes)
  for (const table of rowsOfTable(file, file.subarray(MAIN_TABLE_AT))) {
    const [bucket, format] = table.key.toString().split('.')
    if (format === undefined) continue
    for (const { key, value } of rowsOfTable(file, table.value))
      yield [bucket as Bucket, { key, value: value.subarray(0, -CHECKSUM_BYTES) }]
  }
}

function rowsOfTable(file: Buffer, record: Buffer): { key: Buffer; value: Buffer }[] {
  const below = (page: number, depth: number): { key: Buffer; value: Buffer }[] => {
    if (depth === 0) return []
    const body = page * PAGE_BYTES + HEADER_BYTES
    const length = file.readUInt16LE(body - 4) / 2
    return Array.from({ length }, (_, i) => body + file.readUInt16LE(body + 2 * i)).flatMap((node) => {
      if (depth > 1) return below(file.readUInt32LE(node), depth - 1)
      const keyEnd = node + 8 + file.readUInt16LE(node + 6)
      const at = file[node + 4] === 1 ? file.readUInt32LE(keyEnd) * PAGE_BYTES + HEADER_BYTES : keyEnd
      return { key: file.subarray(node + 8, keyEnd), value: file.subarray(at, at + file.readUInt32LE(node)) }
    })
  }
  return below(record.readUInt32LE(40), record.readUInt16LE(6))
}
