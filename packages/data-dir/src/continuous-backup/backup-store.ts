import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type DiskFile, makeDurableDirectory, systemDisk } from '@etcd-ts/platform'

/** A file that grows, and whose last bytes may be replaced. `datasync` also makes its name durable. */
export type GrowingFile = Pick<DiskFile, 'writeAt' | 'datasync' | 'close'>

/** A place for backups: a folder, or whatever else can keep files by their names. */
export interface BackupStore {
  /** Names the place in messages. */
  readonly place: string
  /** A folder of this machine for work that is not complete. Whatever is left in it may be removed. */
  readonly drafts: string
  /** The names of all files. */
  list(): Promise<readonly string[]>
  /** Begins a file that is there from now on, in place of an old one with the name. */
  create(name: string): GrowingFile
  /** Takes over a complete file of this machine, which has the name only when it is durable. */
  add(path: string, name: string): Promise<void>
  /** Returns a path under which a file can be read on this machine. */
  fetch(name: string): Promise<string>
  remove(name: string): Promise<void>
  /**
   * Moves files, in this order, to a place of their own, which `list` then returns as `target`. If it is interrupted, `list` returns
   * `SETTING_ASIDE`, and the next call adds to the files that were moved.
   */
  setAside(names: readonly string[], target: string): Promise<void>
}

export const SETTING_ASIDE = 'history.unfinished'

/** Keeps backups in a folder. */
export function folderStore(folder: string): BackupStore {
  return {
    place: folder,
    drafts: join(folder, 'unfinished'),
    list: () => Promise.resolve(systemDisk.list(folder)),
    create(name) {
      const file = systemDisk.open(join(folder, name), 'replace')
      let named: Promise<void> | undefined
      return {
        writeAt: (bytes, at) => file.writeAt(bytes, at),
        close: () => file.close(),
        async datasync() {
          await (named ??= systemDisk.syncDirectory(folder))
          await file.datasync()
        },
      }
    },
    async add(path, name) {
      await rename(path, join(folder, name))
      await systemDisk.syncDirectory(folder)
    },
    fetch: (name) => Promise.resolve(join(folder, name)),
    remove: (name) => rm(join(folder, name), { force: true }),
    async setAside(names, target) {
      const draft = join(folder, SETTING_ASIDE)
      makeDurableDirectory(systemDisk, draft)
      for (const name of names) await rename(join(folder, name), join(draft, name))
      await systemDisk.syncDirectory(draft)
      await rename(draft, join(folder, target))
      await systemDisk.syncDirectory(folder)
    },
  }
}
