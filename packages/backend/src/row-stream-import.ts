import { basename, dirname, join } from 'node:path'
import { BulkFile, type Disk } from '@etcd-ts/platform'
import { INDEX_ROW, decodeCounter } from './consistent-index.ts'
import { DataFileBuilder } from './lmdb-builder.ts'
import { COPY_SPARE_BYTES, FILE_MODE, checkRoom } from './lmdb-file.ts'
import { RowDecoder, invalidStream } from './row-stream.ts'

const INDEX_KEY = Buffer.from(INDEX_ROW)

/**
 * Builds a data file from the chunks of `Backend.exportRows` as they arrive. The target appears atomically, once it is durable. A
 * crash leaves at most a `tmp*` file in the same directory.
 *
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
  } finally {
    if (disk.exists(draft)) disk.unlink(draft)
  }
}

async function build(disk: Disk, chunks: AsyncIterable<Uint8Array>, path: string): Promise<number> {
  const output = new BulkFile(disk.open(path, 'replace', FILE_MODE))
  try {
    const builder = new DataFileBuilder((bytes, position) => {
      checkRoom(path, bytes.length + COPY_SPARE_BYTES)
      output.writeAt(bytes, position)
    })
    let consistentIndex = 0
    const decoder = new RowDecoder((bucket, key, value) => {
      if (!builder.add(bucket, key, value)) throw invalidStream('its keys do not ascend')
      if (bucket === 'meta' && INDEX_KEY.equals(key)) consistentIndex = decodeCounter(value)
    })
    for await (const chunk of chunks) {
      decoder.push(chunk)
      if (output.isSyncDue) await output.startSync()
    }
    decoder.end()
    builder.finish()
    await output.sync()
    return consistentIndex
  } finally {
    await output.close()
  }
}
