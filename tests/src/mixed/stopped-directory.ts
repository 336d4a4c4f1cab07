// Reads and edits the data directory of a stopped member.
import { createHash } from 'node:crypto'
import { readFileSync, readdirSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { BboltEditor } from '@etcd-ts/backend'
import { dataPaths, lastEntryOf, openLog } from '@etcd-ts/data-dir'
import { isLockFileName, systemDisk } from '@etcd-ts/platform'

/** The digest of each file, by relative path. Lock files are omitted, because only their lock has a meaning. */
export function digestsOf(dataDir: string): Record<string, string> {
  const names = readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).filter(
    (name) => statSync(join(dataDir, name)).isFile() && !isLockFileName(basename(name)),
  )
  const digestOf = (name: string): string =>
    createHash('sha1')
      .update(readFileSync(join(dataDir, name)))
      .digest('hex')
  return Object.fromEntries(names.map((name) => [name, digestOf(name)]))
}

/** The paths of the files in `dir` with this suffix, oldest first. */
export function filesIn(dir: string, suffix: string): string[] {
  return systemDisk.list(dir).flatMap((name) => (name.endsWith(suffix) ? [join(dir, name)] : []))
}

/** Edits etcd's database. */
export async function editRows(dataDir: string, edit: (rows: BboltEditor) => void): Promise<void> {
  const file = systemDisk.open(dataPaths(dataDir).db, 'write')
  try {
    const rows = new BboltEditor(file)
    edit(rows)
    await rows.commit()
  } finally {
    file.close()
  }
}

/** Appends a request to the WAL, as if the member had stopped before it could apply it. */
export async function appendRequest(dataDir: string, data: Uint8Array): Promise<void> {
  const log = openLog(systemDisk, dataPaths(dataDir))
  const { index, term } = lastEntryOf(log)
  log.wal.append(undefined, [{ type: 0, index: index + 1, term, data }])
  await log.wal.close()
}
