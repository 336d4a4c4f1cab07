import { constants } from 'node:fs'
import { chmod, copyFile, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import {
  type Backend,
  BboltEditor,
  type ImportProgress,
  type RowEditor,
  checkDataFile,
  importBbolt,
  isBbolt,
  openLmdbBackend,
} from '@etcd-ts/backend'
import { revisionOf, skipTo, storeRevision } from '@etcd-ts/mvcc'
import { systemClock, systemDisk } from '@etcd-ts/platform'
import { writeFileFrom } from './write-file.ts'

/** Whose server can open a database: etcd's (bbolt) or this project's (LMDB). */
export type DatabaseFormat = 'etcd' | 'etcd-ts'

/** @throws a file system error when there is no such file */
export function formatOf(path: string): DatabaseFormat {
  const file = systemDisk.open(path, 'read')
  try {
    return isBbolt(file) ? 'etcd' : 'etcd-ts'
  } finally {
    file.close()
  }
}

/** A copy that is not complete yet. */
export interface DatabaseCopy extends RowEditor {
  /** Raises the newest revision by `count`, and marks all before it as compacted. @returns the new one */
  skipRevisions(count: number): number
}

export interface CopyOptions {
  /** A database of a stopped member, or a snapshot file. With undefined, the copy begins empty. */
  readonly source: string | undefined
  /** Must not exist yet. */
  readonly target: string
  /** Of the target. Default: that of the source, or `etcd-ts`. */
  readonly format?: DatabaseFormat
  /** Leaves out the free pages of the source, for which every row has to be written anew. Default: false */
  readonly isCompact?: boolean
  /** Works on the copy as a backend, before `change`. Every row has to be written anew for that. Default: nothing */
  readonly prepare?: ((copy: Backend) => Promise<void>) | undefined
  /** Changes rows of the copy before it is complete. */
  readonly change?: (copy: DatabaseCopy) => void
  readonly onProgress?: (progress: ImportProgress) => void
}

/**
 * Copies a database, with changes. The copy is durable when this resolves; after a failure nothing of it is left.
 *
 * @throws BackendError or a file system error
 */
export async function copyDatabase(options: CopyOptions): Promise<void> {
  const { source, target } = options
  const sourceFormat = source === undefined ? undefined : formatOf(source)
  const format = options.format ?? sourceFormat ?? 'etcd-ts'
  try {
    const isRewritten = options.isCompact === true || options.prepare !== undefined
    const staysBbolt = format === 'etcd' && sourceFormat === 'etcd' && !isRewritten
    if (source !== undefined && staysBbolt && canEdit(source)) {
      await copyBbolt(source, options)
    } else if (format === 'etcd') {
      await exportCopy(sourceFormat, options)
    } else {
      await copyRows(
        sourceFormat,
        options,
        options.isCompact === true ? (copy) => copy.defragment() : undefined,
      )
    }
    await systemDisk.syncDirectory(dirname(target))
  } catch (error) {
    await rm(target, { force: true })
    throw error
  }
}

function canEdit(path: string): boolean {
  const file = systemDisk.open(path, 'read')
  try {
    return BboltEditor.canEdit(file)
  } finally {
    file.close()
  }
}

/** A copy gets the mode of its source, which may be read-only, or readable by everybody. */
async function copyPrivately(source: string, target: string): Promise<void> {
  await copyFile(source, target, constants.COPYFILE_FICLONE)
  await chmod(target, 0o600)
}

/** Copies a bbolt file as it is, and then changes the copy. */
async function copyBbolt(source: string, { target, change }: CopyOptions): Promise<void> {
  await copyPrivately(source, target)
  const file = systemDisk.open(target, 'write')
  try {
    const editor = new BboltEditor(file)
    const newest = (): number => {
      const last = editor.lastKey('key')
      return last === undefined ? 0 : revisionOf(last)
    }
    change?.(editable(editor, newest, (key, value) => editor.append('key', key, value)))
    await editor.commit()
  } finally {
    file.close()
  }
}

/** @param append adds a row after all others of the bucket `key` */
function editable(
  rows: RowEditor,
  newest: () => number,
  append: (key: Uint8Array, value: Uint8Array) => void,
): DatabaseCopy {
  return {
    get: (bucket, key) => rows.get(bucket, key),
    range: (bucket) => rows.range(bucket),
    put: (bucket, key, value) => rows.put(bucket, key, value),
    delete: (bucket, key) => rows.delete(bucket, key),
    skipRevisions(count) {
      const revision = newest() + count
      const { key, meta } = skipTo(revision)
      append(...key)
      rows.put('meta', ...meta)
      return revision
    },
  }
}

/** Copies the rows into an LMDB file. @param use gets the copy when it is complete and durable */
async function copyRows(
  sourceFormat: DatabaseFormat | undefined,
  options: CopyOptions,
  use: (backend: Backend) => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const { source, target, prepare, change } = options
  if (source !== undefined && sourceFormat === 'etcd') await importBbolt({ ...options, source })
  else if (source !== undefined) {
    checkDataFile(source)
    await copyPrivately(source, target)
  }
  const backend = openLmdbBackend({
    path: target,
    clock: systemClock,
    onWriteFailed: () => undefined, // `commit` says so
  })
  try {
    await prepare?.(backend)
    const append = (key: Uint8Array, value: Uint8Array): void => backend.put('key', key, value)
    change?.(editable(backend, () => storeRevision(backend), append))
    await backend.commit()
    await use(backend)
  } finally {
    await backend.close()
    await rm(`${target}-lock`, { force: true })
  }
}

/** Copies the rows into a bbolt file, by way of an LMDB file beside it. */
async function exportCopy(sourceFormat: DatabaseFormat | undefined, options: CopyOptions): Promise<void> {
  const { target } = options
  const work = `${target}.tmp.rows`
  try {
    await copyRows(sourceFormat, { ...options, target: work }, async (backend) => {
      const content = await backend.exportBbolt()
      await writeFileFrom(systemDisk, target, content.chunks())
    })
  } finally {
    await rm(work, { force: true })
  }
}

/**
 * Replaces the database at `path` by a copy with changes or in another format. The old file stays in place until the new one is
 * complete.
 *
 * @param options `source` is `path` by default
 */
export async function rewriteDatabase(
  path: string,
  options: Partial<Omit<CopyOptions, 'target'>>,
): Promise<void> {
  // The servers of both projects remove files with such a name when they start.
  const target = `${path}.tmp.copy`
  await rm(target, { force: true })
  await copyDatabase({ source: path, ...options, target })
  await rename(target, path)
  await rm(`${path}-lock`, { force: true })
  await systemDisk.syncDirectory(dirname(path))
}
