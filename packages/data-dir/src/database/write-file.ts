import type { Disk } from '@etcd-ts/platform'

const PERMISSIONS = 0o600
/** Syncing incrementally bounds how long other syncs on the same disk are delayed, and keeps the final sync short. */
const SYNC_EVERY_BYTES = 4 * 1024 * 1024

/** Streams chunks into a file and syncs it. Each part is synced while the next is written. @returns its size in bytes */
export async function writeFileFrom(
  disk: Disk,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<number> {
  const file = disk.open(path, 'replace', PERMISSIONS)
  try {
    let at = 0
    let unsynced = 0
    let synced = Promise.resolve()
    for await (const chunk of chunks) {
      file.writeAt(chunk, at)
      at += chunk.length
      unsynced += chunk.length
      if (unsynced < SYNC_EVERY_BYTES) continue
      await synced
      synced = file.datasync()
      synced.catch(() => undefined) // it may reject before it is awaited
      unsynced = 0
    }
    await synced
    await file.datasync()
    return at
  } finally {
    file.close()
  }
}
