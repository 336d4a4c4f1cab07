import { setImmediate } from 'node:timers/promises'
import { BYTES_PER_ROW, type Disk } from '@etcd-ts/platform'
import { INDEX_ROW, decodeCounter } from './consistent-index.ts'
import { type Fill, buildDataFile } from './lmdb/builder.ts'
import { writeDatabase } from './lmdb/replace-database.ts'
import { RowDecoder, invalidStream } from './row-stream.ts'

const INDEX_KEY = Buffer.from(INDEX_ROW)
/**
 * The work after which the import lets the event loop run, where each row adds `BYTES_PER_ROW`. Otherwise a fast sender would
 * have megabytes of rows decoded in one iteration. Pausing after every chunk would stop and restart the socket each time.
 */
const STEP_BYTES = 512 * 1024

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
  let consistentIndex = 0
  const fill: Fill = async (builder, output) => {
    let workBytes = 0
    const decoder = new RowDecoder((bucket, key, value, checksum) => {
      workBytes += BYTES_PER_ROW
      if (!builder.add(bucket, key, value)) throw invalidStream('its keys do not ascend')
      if (checksum !== undefined && checksum !== builder.lastChecksum)
        throw invalidStream(`a row in the bucket ${bucket} has a wrong checksum`)
      if (bucket === 'meta' && INDEX_KEY.equals(key)) consistentIndex = decodeCounter(value)
    })
    for await (const chunk of chunks) {
      decoder.push(chunk)
      if ((workBytes += chunk.length) < STEP_BYTES) continue
      workBytes = 0
      await (output.isSyncDue ? output.startSync() : setImmediate())
    }
    decoder.end()
  }
  await writeDatabase(disk, target, (draft) => buildDataFile(disk, draft, fill))
  return consistentIndex
}
