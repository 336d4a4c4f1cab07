/** Recognizes and describes the corruption of a member's database. */
import { BackendError, type CorruptRow, checkPages, isCorruptFile, rebuildDataFile } from '@etcd-ts/backend'
import { DamagedRowsError, describeRow } from '@etcd-ts/mvcc'

const REPORTED_ROWS_MAX = 100

/** Returns the error among `error` and its causes that says that a database is corrupt, the most specific one first. */
export function corruptionIn(error: unknown): BackendError | DamagedRowsError | undefined {
  if (!(error instanceof Error)) return undefined
  if (isCorruptFile(error)) return error
  return corruptionIn(error.cause) ?? (error instanceof DamagedRowsError ? error : undefined)
}

/** The message of `error`, with the key or row that it is about. */
export function describeCorruption(error: Error): string {
  const row = error instanceof BackendError ? error.row : undefined
  return row === undefined ? error.message : `${error.message}: ${nameOf(row)}`
}

function nameOf({ bucket, key, start }: CorruptRow): string {
  const bytes = Buffer.from(key)
  if (bucket === 'lease') return `lease ${bytes.toString('hex')}`
  if (bucket === 'key') return describeRow(key, start)
  return `${JSON.stringify(bytes.toString())} in the bucket ${bucket}`
}

/**
 * Verifies the data file of a stopped member.
 *
 * @returns one line for each of the first `rowsMax` corrupt rows, and one for a corrupt page, which ends the search
 * @throws BackendError `bboltFile`, a file system error
 */
export function findCorruption(path: string, rowsMax = REPORTED_ROWS_MAX): string[] {
  const found: string[] = []
  let rows = 0
  const onCorruptRow = (error: BackendError): void => {
    if (++rows <= rowsMax) found.push(describeCorruption(error))
  }
  try {
    checkPages(path, { onCorruptRow })
  } catch (error) {
    if (!isCorruptFile(error)) throw error
    found.push(error.message)
  }
  return rows > rowsMax ? [...found, `${rows - rowsMax} more rows are corrupt`] : found
}

/**
 * Removes the corrupt revisions from the data file of a stopped member, as a last resort.
 *
 * @returns one line for each, since nothing else records them; empty if the file was left as it is
 * @throws BackendError `corruptFile`, having changed nothing, if anything but revisions of keys is corrupt
 */
export async function discardCorruptKeys(path: string): Promise<string[]> {
  const found = findCorruption(path, Infinity)
  if (found.length === 0 || (await rebuildDataFile(path, { discardsCorruptKeys: true }))) return found
  const places = findCorruption(path).join('; ')
  throw new BackendError('corruptFile', `more than the values of keys is corrupt: ${places}`)
}
