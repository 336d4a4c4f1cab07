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
  let synced = Promise.resolve()
  try {
    let at = 0
    let unsynced = 0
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
    // Otherwise the file would be closed after the caller has removed it, and this thread would free all its blocks.
    await synced.catch(() => undefined)
    file.close()
  }
}
