import { constants } from 'node:os'
import { type RootDatabase, type RootDatabaseOptions, allDbs, open } from 'lmdb'
import { messageOf, openCloseOnExec } from '@etcd-ts/platform'

declare module 'lmdb' {
  /** Exported, but missing from the package's types. */
  export const allDbs: Map<string, object>
}

const { EINVAL, ENODEV, ENOSYS, ENOTSUP } = constants.errno
/** How file systems reject a shared writable mapping. */
const MAPPING_ERRORS: readonly unknown[] = [EINVAL, ENODEV, ENOSYS, ENOTSUP]

/**
 * lmdb-js's `open`, except that child processes do not inherit the data file. They could write to it, and would keep
 * its space allocated after it has been replaced.
 *
 * @throws LMDB's error, or one that names the requirement if the file system cannot map the lock file
 */
export function openEnvironment(
  path: string,
  options: RootDatabaseOptions,
): RootDatabase<Uint8Array, Uint8Array> {
  const openRoot = (): RootDatabase<Uint8Array, Uint8Array> => open(path, options)
  try {
    // Without a size, the map and the descriptor are those of the thread that has the file open already.
    return options.mapSize === 0 ? openRoot() : openCloseOnExec(path, openRoot)
  } catch (cause) {
    const message = messageOf(cause)
    const { code } = cause as { code?: unknown }
    if (!message.includes('Attempting to setup locks') || !MAPPING_ERRORS.includes(code)) throw cause
    const requirement = 'the file system must support shared writable mappings (mmap with MAP_SHARED)'
    throw new Error(`${message}; ${requirement}`, { cause })
  }
}

/**
 * lmdb-js lists each database under the name of its file, and neither reads nor removes the entry. Every received snapshot has
 * a new name, so its objects and write buffer would stay in memory after it is closed.
 */
export function unregister(databases: readonly object[]): void {
  for (const [name, database] of allDbs) if (databases.includes(database)) allDbs.delete(name)
}
