import { access } from 'node:fs/promises'
import { dataPaths, defragmentDatabase, lockMember, memberDatabase, ownDatabase } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { ExitCode, ExitError } from '../process/exit.ts'
import { fileErrorText } from '../process/file-error.ts'

/**
 * Defragments the database of a stopped member.
 *
 * @throws ExitError if it is missing or unreadable
 */
export async function defragDirectory(directory: string): Promise<void> {
  const paths = dataPaths(directory)
  await access(ownDatabase(paths)).catch((error: unknown) => {
    const text = `cannot open database at ${paths.db} (${fileErrorText(error)})`
    throw new ExitError(ExitCode.BadConnection, text, { cause: error })
  })
  const lock = lockMember(paths)
  try {
    await defragmentDatabase(await memberDatabase(paths))
  } catch (error) {
    const text = `Failed to defragment etcd data[${directory}] (${messageOf(error)})`
    throw new ExitError(ExitCode.Error, text, { cause: error })
  } finally {
    lock.release()
  }
}
