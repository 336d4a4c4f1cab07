/**
 * The v2 store in a snapshot file. It follows the last page of the database, and precedes the SHA-256, which covers it.
 * Numbers are little-endian.
 *
 *       0   8 bytes   `v2store` and a zero byte
 *       8   8 bytes   index of the store
 *      16   8 bytes   length of the JSON
 *      24             the store as JSON, then zeros up to a multiple of 4,096 bytes
 *
 * To bbolt this is unused space. So etcd neither hashes it nor includes it in its own snapshots, and its first write
 * overwrites the header: a database that etcd has restored cannot bring back outdated v2 data.
 */
import { BboltReader, isBbolt } from '@etcd-ts/backend'
import { type DiskFile, systemDisk } from '@etcd-ts/platform'

const MAGIC = Buffer.from('v2store\0')
const HEAD_BYTES = 24
const ALIGNMENT_BYTES = 4096

/** What goes before and after the JSON. */
export function frameV2Section(index: number, jsonBytes: number): { head: Buffer; padding: Buffer } {
  const head = Buffer.alloc(HEAD_BYTES)
  head.set(MAGIC)
  head.writeBigUInt64LE(BigInt(index), 8)
  head.writeBigUInt64LE(BigInt(jsonBytes), 16)
  return { head, padding: Buffer.alloc(ALIGNMENT_BYTES - ((HEAD_BYTES + jsonBytes) % ALIGNMENT_BYTES)) }
}

/** The index of a snapshot's v2 store, or 0 if it has none. @throws as `readV2Section` */
export function v2IndexIn(snapshot: string): number {
  return withSection(snapshot, (_, { index }) => index) ?? 0
}

/** A snapshot's v2 store as JSON, if it has one. @throws BackendError, Error if it is truncated, a file system error */
export function readV2Section(snapshot: string): Buffer | undefined {
  return withSection(snapshot, (file, { jsonAt, jsonBytes }) => {
    const json = Buffer.allocUnsafe(jsonBytes)
    file.readAt(json, jsonAt)
    return json
  })
}

interface Section {
  readonly index: number
  readonly jsonAt: number
  readonly jsonBytes: number
}

function withSection<Result>(
  path: string,
  read: (file: DiskFile, section: Section) => Result,
): Result | undefined {
  const file = systemDisk.open(path, 'read')
  try {
    if (!isBbolt(file)) return undefined
    const at = new BboltReader(file).sizeBytes
    const head = Buffer.alloc(HEAD_BYTES)
    file.readAt(head, at)
    if (!head.subarray(0, MAGIC.length).equals(MAGIC)) return undefined
    const [jsonAt, jsonBytes] = [at + HEAD_BYTES, Number(head.readBigUInt64LE(16))]
    if (jsonAt + jsonBytes > file.size())
      throw new Error(`${path} is truncated: it lacks part of its v2 store`)
    return read(file, { index: Number(head.readBigUInt64LE(8)), jsonAt, jsonBytes })
  } finally {
    file.close()
  }
}
