import { basename, dirname, join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { BulkFile, type Disk } from '@etcd-ts/platform'
import { INDEX_ROW, decodeCounter } from './consistent-index.ts'
import { DataFileBuilder } from './lmdb/builder.ts'
import { FILE_MODE, checkRoom } from './lmdb/file.ts'
import { RowDecoder, invalidStream } from './row-stream.ts'

const INDEX_KEY = Buffer.from(INDEX_ROW)

/**
 * Builds a data file from the chunks of `Backend.exportRows` as they arrive. The target appears atomically, once it is durable. A
 * crash leaves at most a `tmp*` file in the same directory.
 *
 * @param target must not exist
 * @returns the index of the last applied log entry, or 0 if the rows do not record it
 * @throws BackendError `corruptFile`, a file system error, or the error of `chunks`
 */
export async function importRows(
  disk: Disk,
  chunks: AsyncIterable<Uint8Array>,
  target: string,
): Promise<number> {
  const draft = join(dirname(target), `tmp.import.${basename(target)}`)
  try {
    const consistentIndex = await build(disk, chunks, draft)
    disk.rename(draft, target)
    await disk.syncDirectory(dirname(target))
    return consistentIndex
  } catch (error) {
    // Whoever finds the target later takes its name for durable.
    for (const path of [draft, target]) if (disk.exists(path)) disk.unlink(path)
    throw error
  }
}

async function build(disk: Disk, chunks: AsyncIterable<Uint8Array>, path: string): Promise<number> {
  const output = new BulkFile(disk.open(path, 'replace', FILE_MODE))
  try {
    const builder = new DataFileBuilder((bytes, position) => {
      checkRoom(disk, path, bytes.length)
      output.writeAt(bytes, position)
    })
    let consistentIndex = 0
    const decoder = new RowDecoder((bucket, key, value, checksum) => {
      if (!builder.add(bucket, key, value)) throw invalidStream('its keys do not ascend')
      if (checksum !== undefined && checksum !== builder.lastChecksum)
        throw invalidStream(`a row in the bucket ${bucket} has a wrong checksum`)
      if (bucket === 'meta' && INDEX_KEY.equals(key)) consistentIndex = decodeCounter(value)
    })
    for await (const chunk of chunks) {
      decoder.push(chunk)
      // Otherwise a fast sender would have megabytes of rows decoded in one event-loop iteration.
      await (output.isSyncDue ? output.startSync() : setImmediate())
    }
    decoder.end()
    builder.finish()
    await output.sync()
    return consistentIndex
  } finally {
    await output.close()
  }
}
