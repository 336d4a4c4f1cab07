import { statSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import {
  type DatabaseFacts,
  checkDigest,
  checkFirstRevision,
  formatOf as databaseFormatOf,
  inspectDatabase,
} from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { temporaryDirectory } from '@etcd-ts/platform'
import { printBackupStatus } from '../backups/backup-directory.ts'
import type { Invocation } from '../cli/command.ts'
import { logLine } from '../connection/environment.ts'
import { display, formatOf } from '../output/display.ts'
import { fieldLine } from '../output/fields.ts'
import { humanSize } from '../output/size.ts'
import { type Style, styleOf } from '../output/style.ts'
import { ExitCode, ExitError } from '../process/exit.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Io } from '../process/io.ts'
import { warnOfLaterEntries } from './later-entries.ts'
import { inputName, streamedInput } from './snapshot-input.ts'

const REPORT_EVERY_MS = 1000
/** A database consists of whole sectors. A saved snapshot has a checksum after them. */
const SECTOR_BYTES = 512

/** Implements `snapshot status` for both etcdctl and etcdutl. @throws ExitError */
export async function printSnapshotStatus(invocation: Invocation): Promise<void> {
  const path = inputName(invocation)
  try {
    const content = streamedInput(path, invocation)
    if (content) await withCopy(content, (copy) => printFileStatus(copy, invocation))
    else if (statSync(path).isDirectory())
      await printBackupStatus(path, formatOf(invocation.flags), invocation.io)
    else await printFileStatus(path, invocation)
  } catch (error) {
    if (error instanceof ExitError) throw error
    throw new ExitError(ExitCode.Error, fileErrorText(error), { cause: error })
  }
}

/** A database needs random access. The copy holds the cluster's secrets, so a signal removes it too. */
async function withCopy(
  content: AsyncIterable<Uint8Array>,
  use: (path: string) => Promise<void>,
): Promise<void> {
  using directory = temporaryDirectory(join(tmpdir(), 'etcd-snapshot'))
  const path = join(directory.path, 'snapshot')
  await writeFile(path, content)
  await use(path)
}

async function printFileStatus(path: string, { flags, io }: Invocation): Promise<void> {
  const format = formatOf(flags)
  const style = styleOf(flags, io)
  const facts = await factsOf(path, io, style)
  const { hash, revision, sizeBytes, version = style.missingVersion } = facts
  const keys = facts.liveKeys ?? facts.rows
  await warnOfLaterEntries(path, io)
  const headings = ['hash', 'revision', 'total keys', 'total size']
  const cells = [hash.toString(16), String(revision), String(keys), humanSize(sizeBytes)]
  if (version !== undefined) {
    headings.push('version')
    cells.push(version)
  }
  display(io, format, {
    simple: () => `${cells.join(', ')}\n`,
    table: () => style.table(headings, [cells]),
    json: () => `${JSON.stringify({ hash, revision, totalKey: keys, totalSize: sizeBytes, version })}\n`,
    fields: () =>
      fieldLine('Hash', hash) +
      fieldLine('Revision', revision) +
      fieldLine('Keys', keys) +
      fieldLine('Size', sizeBytes) +
      (version === undefined ? '' : `"Version" : ${version}\n`),
  })
  try {
    if (!flags.bool('skip-hash-check') && !isMemberDatabase(path)) {
      // No snapshot has our own format, so this is a copied database, whose rows were verified as they were read.
      if (databaseFormatOf(path) !== 'etcd')
        logLine(io, 'warn', "this is a copy of a member's database; a restore needs --skip-hash-check", {})
      else await checkDigest(path)
    }
    checkFirstRevision(revision)
  } catch (error) {
    throw new ExitError(ExitCode.Error, `a restore will fail: ${fileErrorText(error)}`, { cause: error })
  }
}

/** The database in a data directory is not a backup, and never has a checksum. */
function isMemberDatabase(path: string): boolean {
  return resolve(path).endsWith(join('/member', 'snap', 'db')) && statSync(path).size % SECTOR_BYTES === 0
}

async function factsOf(path: string, io: Io, style: Style): Promise<DatabaseFacts> {
  let reportedMs = performance.now()
  try {
    return await inspectDatabase(
      path,
      (rows) => {
        if (performance.now() - reportedMs < REPORT_EVERY_MS) return
        reportedMs = performance.now()
        logLine(io, 'info', 'reading', { path, rows })
      },
      style,
    )
  } catch (error) {
    throw new ExitError(ExitCode.Error, messageOf(error), { cause: error })
  }
}
