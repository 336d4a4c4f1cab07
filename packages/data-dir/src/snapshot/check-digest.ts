import { createHash } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { systemDisk } from '@etcd-ts/platform'

/** A snapshot file is a database, whose size is a multiple of the sector size, followed by its SHA-256. */
const SECTOR_BYTES = 512
const DIGEST_BYTES = 32
const CHUNK_BYTES = 1024 * 1024

/**
 * Returns the size of a snapshot file without its SHA-256.
 *
 * @throws Error with etcd's text if it has none, like a database copied from a data directory
 */
export function requireDigest(path: string): number {
  const file = systemDisk.open(path, 'read')
  try {
    const sizeBytes = file.size() - DIGEST_BYTES
    if (sizeBytes % SECTOR_BYTES !== 0) throw new Error('snapshot missing hash but --skip-hash-check=false')
    return sizeBytes
  } finally {
    file.close()
  }
}

/**
 * Verifies the SHA-256 at the end of a snapshot file.
 *
 * @throws Error with etcd's text if it does not match or is absent
 */
export async function checkDigest(path: string): Promise<void> {
  const sizeBytes = requireDigest(path)
  const file = systemDisk.open(path, 'read')
  try {
    const expected = Buffer.alloc(DIGEST_BYTES)
    file.readAt(expected, sizeBytes)
    const hash = createHash('sha256')
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
    for (let at = 0; at < sizeBytes; at += CHUNK_BYTES) {
      hash.update(chunk.subarray(0, file.readAt(chunk.subarray(0, sizeBytes - at), at)))
      await setImmediate()
    }
    compareDigests(expected, hash.digest())
  } finally {
    file.close()
  }
}

/**
 * Passes a snapshot on, and holds its SHA-256 back until that is verified.
 *
 * @throws Error if it does not match
 */
export async function* withCheckedDigest(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  let tail = Buffer.alloc(0)
  for await (const chunk of chunks) {
    // Only a short chunk is joined to the tail, so that the snapshot is not copied.
    const isLong = chunk.length >= DIGEST_BYTES
    const parts = isLong ? [tail, chunk] : [Buffer.concat([tail, chunk])]
    const last = parts.pop()!
    tail = Buffer.from(last.subarray(-DIGEST_BYTES))
    for (const body of [...parts, last.subarray(0, -DIGEST_BYTES)]) {
      hash.update(body)
      yield body
    }
  }
  compareDigests(tail, hash.digest())
  yield tail
}

function compareDigests(expected: Buffer, actual: Buffer): void {
  if (!actual.equals(expected))
    throw new Error(`expected sha256 [${expected.join(' ')}], got [${actual.join(' ')}]`)
}
