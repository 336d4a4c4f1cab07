import { constants } from 'node:fs'
import { chmod, copyFile } from 'node:fs/promises'
import {
  type Backend,
  BboltEditor,
  type ImportProgress,
  type RowEditor,
  isBbolt,
  openLmdbBackend,
  removeDatabase,
  rewriteRows,
  writeDatabase,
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
  /** Runs when the copy is durable, before it gets the name `target`. */
  readonly onCopied?: (draft: string) => Promise<void>
  readonly onProgress?: (progress: ImportProgress) => void
}

/**
 * Copies and optionally edits a database. The copy atomically replaces any `target`, and is durable when this resolves.
 *
 * @throws BackendError or a file system error
 */
export async function copyDatabase(options: CopyOptions): Promise<void> {
  const { source, target } = options
  const sourceFormat = source === undefined ? undefined : formatOf(source)
  const format = options.format ?? sourceFormat ?? 'etcd-ts'
  const verified = source === undefined ? undefined : options.verify?.(source)
  verified?.catch(() => undefined) // it may reject before it is awaited
  const isRewritten = options.isCompact === true || options.prepare !== undefined
  const staysBbolt = format === 'etcd' && sourceFormat === 'etcd' && !isRewritten
  await writeDatabase(systemDisk, target, async (draft) => {
    if (source !== undefined && staysBbolt && canEdit(source)) {
      await copyBbolt(source, { ...options, target: draft }, verified)
    } else {
      await verified
      await copyRows(sourceFormat, { ...options, format, target: draft })
    }
    await options.onCopied?.(draft)
  }).catch(async (error: unknown) => {
    await verified
    throw error
  })
}

function canEdit(path: string): boolean {
  const file = systemDisk.open(path, 'read')
  try {
    return BboltEditor.canEdit(file)
  } finally {
    file.close()
  }
}

/** Copies a bbolt file byte for byte, then edits the copy. */
async function copyBbolt(
  source: string,
  { target, change }: CopyOptions,
  verified: Promise<void> | undefined,
): Promise<void> {
  await copyFile(source, target, constants.COPYFILE_FICLONE)
  // `copyFile` preserves the mode of the source, which may be read-only or world-readable.
  await chmod(target, 0o600)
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

/** Copies the rows into an LMDB file. That is the target, or a temporary file from which a bbolt target is exported. */
async function copyRows(sourceFormat: DatabaseFormat | undefined, options: CopyOptions): Promise<void> {
  const { source, target, format, isCompact, prepare, change } = options
  const path = format === 'etcd' ? `${target}.tmp.rows` : target
  if (source !== undefined && systemDisk.stat(source)?.sizeBytes !== 0)
    await rewriteRows({ source, format: sourceFormat === 'etcd' ? 'bbolt' : 'lmdb', target: path }, options)
  const backend = openLmdbBackend({
    path,
    clock: systemClock,
    onWriteFailed: () => undefined, // `commit` rejects with it
  })
  try {
    await prepare?.(backend)
    const append = (key: Uint8Array, value: Uint8Array): void => backend.put('key', key, value)
    change?.(editable(backend, () => storeRevision(backend), append))
    await backend.commit()
    if (format === 'etcd') await writeFileFrom(systemDisk, target, (await backend.exportBbolt()).chunks())
    else if (isCompact === true && prepare !== undefined) await backend.defragment()
  } finally {
    await backend.close()
  }
  if (path !== target) await removeDatabase(systemDisk, path)
}

/** Replaces the database at `path` with a copy that has the owner and mode of `source`, which defaults to `path`. */
export function rewriteDatabase(path: string, options: Partial<Omit<CopyOptions, 'target'>>): Promise<void> {
  const onCopied = async (draft: string): Promise<void> => {
    copyAccess(options.source ?? path, draft)
    await options.onCopied?.(draft)
  }
  return copyDatabase({ source: path, ...options, target: path, onCopied })
}
