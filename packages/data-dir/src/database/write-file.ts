import { BulkFile, type Disk } from '@etcd-ts/platform'

const PERMISSIONS = 0o600

/** Streams chunks into a file and syncs it. @returns its size in bytes */
export async function writeFileFrom(
  disk: Disk,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<number> {
  const file = new BulkFile(await disk.openAsync(path, 'replace', PERMISSIONS))
  try {
    let at = 0
    for await (const chunk of chunks) {
      file.writeAt(chunk, at)
      at += chunk.length
      if (file.isSyncDue) await file.startSync()
    }
    await file.sync()
    return at
  } finally {
    await file.close()
  }
}
