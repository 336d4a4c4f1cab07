/** An import reads its file twice: all of it is checked before any of it is compared or written. */
import { compareBytes } from '@etcd-ts/api'
import { sizeOf } from '../history/batches.ts'
import {
  entryOf,
  EXAMPLE,
  type FileEntry,
  type FileHeader,
  headerOf,
  integerField,
  isBinary,
  notBase64,
} from './file-format.ts'
import { excerpt, FileError, objectsOf } from './json-objects.ts'
import { KeyLines } from './key-lines.ts'

/** Reads a file from its start. It must yield the same bytes each time, or throw. */
export type FileSource = () => AsyncIterable<Uint8Array>

/** A file that is complete and valid. */
export interface KeyFile extends FileHeader {
  readonly source: FileSource
  readonly count: number
  readonly keys: KeyLines
  readonly lowest: FileEntry | undefined
  readonly largest: FileEntry | undefined
}

/** @param onKeys called with the number of keys so far; it may throw to cancel @throws FileError */
export async function checkFile(source: FileSource, onKeys: (count: number) => void): Promise<KeyFile> {
  const keys = new KeyLines()
  let header: FileHeader | undefined
  let clusterId: bigint | undefined
  let count = 0
  // The prefix may follow the keys. If the lowest and the highest key have it, all do.
  let lowest: FileEntry | undefined
  let highest: FileEntry | undefined
  let largest: FileEntry | undefined
  let binary: FileEntry | undefined
  let countBefore = 0
  // Protobuf JSON omits an empty value, so only another entry of the response shows that values were requested.
  let firstOfResponse: FileEntry | undefined
  let hasValues = false
  const checkValues = (): void => {
    if (firstOfResponse && !hasValues)
      throw new FileError(
        firstOfResponse.line,
        'the keys have no values, as in the output of --keys-only; use etcdctl export',
      )
    firstOfResponse = undefined
    hasValues = false
  }
  for await (const objects of objectsOf(source())) {
    for (const object of objects) {
      if (header)
        throw new FileError(object.rootLine, 'more follows the end of the export; import one at a time')
      const entry = entryOf(object)
      if (entry) {
        const { key, line } = entry
        const earlier = keys.add(key, line)
        if (earlier)
          throw new FileError(line, `the key ${excerpt(key)} is also on line ${earlier}; remove one`)
        count++
        firstOfResponse ??= entry
        hasValues ||= object.parent === 'keys' || object.fields.has('value')
        if (!lowest || compareBytes(key, lowest.key) < 0) lowest = entry
        if (!highest || compareBytes(key, highest.key) > 0) highest = entry
        if (!largest || sizeOf(entry) > sizeOf(largest)) largest = entry
        if (object.parent === 'kvs' && isBinary(key)) binary = entry
      } else if (object.fields.has('keys')) {
        header = headerOf(object)
      } else if (object.parent === 'header') {
        clusterId = integerField(object, 'cluster_id')
      } else {
        // A response with more entries than it counts has been edited: a copied entry with a typed key.
        if (binary && count - countBefore > (integerField(object, 'count') ?? Infinity))
          throw notBase64(binary.line, 'key')
        checkValues()
        countBefore = count
        binary = undefined
      }
    }
    onKeys(count)
  }
  checkValues()
  if (count === 0 && !header) throw new FileError(1, `the file has no keys; expected ${EXAMPLE}`)
  for (const entry of [lowest, highest]) if (entry && header?.prefix) checkPrefix(entry, header.prefix)
  return { clusterId, ...header, source, count, keys, lowest, largest }
}

function checkPrefix({ key, line }: FileEntry, prefix: Uint8Array): void {
  if (compareBytes(key.subarray(0, prefix.length), prefix) === 0) return
  throw new FileError(
    line,
    `the key ${excerpt(key)} is outside the file's "prefix" ${excerpt(prefix)}; correct either`,
  )
}

export async function* entriesOf({ source }: KeyFile): AsyncGenerator<readonly FileEntry[]> {
  for await (const objects of objectsOf(source()))
    yield objects.map(entryOf).filter((entry) => entry !== undefined)
}
