import { access } from 'node:fs/promises'
import {
  dataPaths,
  defragmentDatabase,
  discardCorruptKeys,
  lockMember,
  memberDatabase,
  ownDatabase,
} from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { ExitCode, ExitError } from '../process/exit.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Style } from '../output/style.ts'

/**
 * Defragments the database of a stopped member.
 *
 * @param onDiscarded if set, corrupt revisions are discarded first, and it receives a line for each
 * @throws ExitError if it is missing or unreadable
 */
export async function defragDirectory(
  directory: string,
  style: Style,
  onDiscarded?: (line: string) => void,
): Promise<void> {
  const paths = dataPaths(directory)
  await access(ownDatabase(paths)).catch((error: unknown) => {
    throw style.missingDatabase(directory, paths.db, fileErrorText(error))
  })
  const lock = lockMember(paths)
  try {
    const database = await memberDatabase(paths)
    if (onDiscarded !== undefined) for (const line of await discardCorruptKeys(database)) onDiscarded(line)
    await defragmentDatabase(database)
  } catch (error) {
    const text = `Failed to defragment etcd data[${directory}] (${messageOf(error)})`
    throw new ExitError(ExitCode.Error, text, { cause: error })
  } finally {
    lock.release()
  }
}
