import { constants } from 'node:fs'
import { chmod, copyFile, rename, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import {
  type Backend,
  BboltEditor,
  type ImportProgress,
  type RowEditor,
  checkPages,
  importBbolt,
  isBbolt,
  openLmdbBackend,
} from '@etcd-ts/backend'
import { revisionOf, skipTo, storeRevision } from '@etcd-ts/mvcc'
import { copyAccess, systemClock, systemDisk } from '@etcd-ts/platform'
import { writeFileFrom } from './write-file.ts'

/** `etcd` is bbolt, and `etcd-ts` is LMDB. */
export type DatabaseFormat = 'etcd' | 'etcd-ts'

/** @throws a file system error if the file does not exist */
export function formatOf(path: string): DatabaseFormat {
  const file = systemDisk.open(path, 'read')
  try {
    return isBbolt(file) ? 'etcd' : 'etcd-ts'
  } finally {
    file.close()
  }
}

export interface DatabaseCopy extends RowEditor {
  /** Returns the revision of the newest row. */
  revision(): number
  /** Bumps the current revision by `count` and marks all earlier ones as compacted. @returns the new revision */
  skipRevisions(count: number): number
}

export interface CopyOptions {
  /** A stopped member's database or a snapshot file; undefined for an empty database. */
  readonly source: string | undefined
  /** Must not exist yet. */
  readonly target: string
  /** The format of the target. Default: that of the source, or `etcd-ts`. */
  readonly format?: DatabaseFormat
  /** Omits the source's free pages, which requires rewriting every row. Default: false */
  readonly isCompact?: boolean
  /** Verifies the source before its rows are read, possibly while its bytes are copied. Its error takes precedence. */
  readonly verify?: ((source: string) => Promise<void>) | undefined
  /** Runs on the copy, opened as a backend, before `change`. This requires rewriting every row of a bbolt source. */
  readonly prepare?: ((copy: Backend) => Promise<void>) | undefined
  /** Edits the copy before it is finalized. */
  readonly change?: (copy: DatabaseCopy) => void
  readonly onProgress?: (progress: ImportProgress) => void
}

/**
 * Copies and optionally edits a database. The copy is durable when this resolves, and is removed on failure.
 *
 * @throws BackendError or a file system error
 */
export async function copyDatabase(options: CopyOptions): Promise<void> {
  const { source, target } = options
  const sourceFormat = source === undefined ? undefined : formatOf(source)
  const format = options.format ?? sourceFormat ?? 'etcd-ts'
  const verified = source === undefined ? undefined : options.verify?.(source)
  verified?.catch(() => undefined) // it may reject before it is awaited
  try {
    const isRewritten = options.isCompact === true || options.prepare !== undefined
    const staysBbolt = format === 'etcd' && sourceFormat === 'etcd' && !isRewritten
    if (source !== undefined && staysBbolt && canEdit(source)) {
      await copyBbolt(source, options, verified)
    } else {
      await verified
      const use = options.isCompact === true ? (copy: Backend) => copy.defragment() : undefined
      await (format === 'etcd' ? exportCopy(sourceFormat, options) : copyRows(sourceFormat, options, use))
    }
    await systemDisk.syncDirectory(dirname(target))
  } catch (error) {
    await rm(target, { force: true })
    await verified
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

/** `copyFile` preserves the mode of the source, which may be read-only or world-readable. */
async function copyPrivately(source: string, target: string): Promise<void> {
  await copyFile(source, target, constants.COPYFILE_FICLONE)
  await chmod(target, 0o600)
}

/** Copies a bbolt file byte for byte, then edits the copy. */
async function copyBbolt(
  source: string,
  { target, change }: CopyOptions,
  verified: Promise<void> | undefined,
): Promise<void> {
  await copyPrivately(source, target)
  const file = systemDisk.open(target, 'write')
  try {
    await file.datasync()
    await verified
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

/** @param append adds a row at the end of the `key` bucket */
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
    revision: newest,
    skipRevisions(count) {
      const revision = newest() + count
      const { key, meta } = skipTo(revision)
      append(...key)
      rows.put('meta', ...meta)
      return revision
    },
  }
}

/** Copies the rows into an LMDB file. @param use called with the copy once it is complete and durable */
async function copyRows(
  sourceFormat: DatabaseFormat | undefined,
  options: CopyOptions,
  use: (backend: Backend) => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const { source, target, prepare, change } = options
  if (source !== undefined && sourceFormat === 'etcd') await importBbolt({ ...options, source })
  else if (source !== undefined) {
    checkPages(source)
    await copyPrivately(source, target)
  }
  const backend = openLmdbBackend({
    path: target,
    clock: systemClock,
    onWriteFailed: () => undefined, // `commit` rejects with it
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

/** Copies the rows into a bbolt file, through a temporary LMDB file. */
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
 * Atomically replaces the database at `path` with an edited or converted copy.
 *
 * @param options `source` defaults to `path`. `onCopied` runs when the copy is durable, before it replaces anything
 */
export async function rewriteDatabase(
  path: string,
  options: Partial<Omit<CopyOptions, 'target'>> & { readonly onCopied?: () => Promise<void> },
): Promise<void> {
  // Both etcd and etcd-ts remove files with this prefix at startup.
  const target = `${path}.tmp.copy`
  await rm(target, { force: true })
  await copyDatabase({ source: path, ...options, target })
  try {
    copyAccess(options.source ?? path, target)
    await options.onCopied?.()
    await rename(target, path)
  } finally {
    await rm(target, { force: true })
  }
  await rm(`${path}-lock`, { force: true })
  await systemDisk.syncDirectory(dirname(path))
}
