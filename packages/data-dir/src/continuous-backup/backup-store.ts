import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type DiskFile, makeDurableDirectory, renameDurably, systemDisk } from '@etcd-ts/platform'

/** An append-only file, except that records may be overwritten in place. `datasync` also makes its name durable. */
export type GrowingFile = Pick<DiskFile, 'writeAt' | 'truncate' | 'datasync' | 'close'>

/** Storage for backups: a directory, or anything else that stores files by name. */
export interface BackupStore {
  /** The location, for messages. */
  readonly place: string
  /** A local scratch directory, whose content may be removed at any time. */
  readonly drafts: string
  list(): Promise<readonly string[]>
  /** Creates a file that is visible immediately, replacing any with the same name. */
  create(name: string): GrowingFile
  /** Makes a file durable, if it exists. */
  sync(name: string): Promise<void>
  /** Moves a complete local file into the store. It appears under `name` only once it is durable. */
  add(path: string, name: string): Promise<void>
  /** Returns a local path from which the file can be read. */
  fetch(name: string): Promise<string>
  remove(name: string): Promise<void>
  /**
   * Archives files, in the given order, under the name `target`, which `list` then includes. After an interruption
   * `list` includes `SETTING_ASIDE` instead, and the next call continues that archive.
   */
  setAside(names: readonly string[], target: string): Promise<void>
}

export const SETTING_ASIDE = 'history.unfinished'

export function directoryStore(dir: string): BackupStore {
  return {
    place: dir,
    drafts: join(dir, 'unfinished'),
    list: () => Promise.resolve(systemDisk.list(dir)),
    create(name) {
      const file = systemDisk.open(join(dir, name), 'replace')
      let named: Promise<void> | undefined
      return {
        writeAt: (bytes, at) => file.writeAt(bytes, at),
        truncate: (sizeBytes) => file.truncate(sizeBytes),
        close: () => file.close(),
        async datasync() {
          await (named ??= systemDisk.syncDirectory(dir))
          await file.datasync()
        },
      }
    },
    async sync(name) {
      if (!systemDisk.exists(join(dir, name))) return
      const file = systemDisk.open(join(dir, name), 'read')
      await file.datasync().finally(() => file.close())
      await systemDisk.syncDirectory(dir)
    },
    add: (path, name) => renameDurably(systemDisk, path, join(dir, name)),
    fetch: (name) => Promise.resolve(join(dir, name)),
    remove: (name) => rm(join(dir, name), { force: true }),
    async setAside(names, target) {
      const draft = join(dir, SETTING_ASIDE)
      makeDurableDirectory(systemDisk, draft)
      for (const name of names) await rename(join(dir, name), join(draft, name))
      await systemDisk.syncDirectory(draft)
      await renameDurably(systemDisk, draft, join(dir, target))
    },
  }
}
