import { stat } from 'node:fs/promises'
import { type DatabaseFacts, checkDigest, inspectDatabase } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { printBackupStatus } from '../backups/backup-directory.ts'
import type { Invocation } from '../cli/command.ts'
import { logLine } from '../connection/environment.ts'
import { display, formatOf } from '../output/display.ts'
import { fieldLine } from '../output/fields.ts'
import { humanSize } from '../output/size.ts'
import { table } from '../output/table.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Io } from '../process/io.ts'
import { warnOfLaterEntries } from './later-entries.ts'

const REPORT_EVERY_MS = 1000
/** A database consists of whole sectors. A saved snapshot has a checksum after them. */
const SECTOR_BYTES = 512

/** Implements `snapshot status` for both etcdctl and etcdutl. @throws ExitError */
export async function printSnapshotStatus({ args, flags, io }: Invocation): Promise<void> {
  const [path] = args
  if (path === undefined || args.length > 1) {
    throw badArguments('snapshot status requires exactly one argument')
  }
  const found = await stat(path).catch((error: unknown) => {
    throw new ExitError(ExitCode.Error, fileErrorText(error), { cause: error })
  })
  const format = formatOf(flags)
  if (found.isDirectory()) return printBackupStatus(path, format, io)
  const { hash, revision, rows, sizeBytes, version } = await factsOf(path, io)
  if (found.size % SECTOR_BYTES !== 0) warnOfChecksum(path, io)
  await warnOfLaterEntries(path, io)
  const headings = ['hash', 'revision', 'total keys', 'total size']
  const cells = [hash.toString(16), String(revision), String(rows), humanSize(sizeBytes)]
  if (version !== undefined) {
    headings.push('version')
    cells.push(version)
  }
  display(io, format, {
    simple: () => `${cells.join(', ')}\n`,
    table: () => table(headings, [cells]),
    json: () => `${JSON.stringify({ hash, revision, totalKey: rows, totalSize: sizeBytes, version })}\n`,
    fields: () =>
      fieldLine('Hash', hash) +
      fieldLine('Revision', revision) +
      fieldLine('Keys', rows) +
      fieldLine('Size', sizeBytes) +
      (version === undefined ? '' : `"Version" : ${version}\n`),
  })
}

/** etcd's `snapshot status` ignores the checksum, so the output and the exit code do not depend on it. */
function warnOfChecksum(path: string, io: Io): void {
  try {
    checkDigest(path)
  } catch (error) {
    logLine(io, 'warn', 'the checksum cannot be verified, so a restore will fail', {
      path,
      error: fileErrorText(error),
    })
  }
}

async function factsOf(path: string, io: Io): Promise<DatabaseFacts> {
  let reportedMs = performance.now()
  try {
    return await inspectDatabase(path, (rows) => {
      if (performance.now() - reportedMs < REPORT_EVERY_MS) return
      reportedMs = performance.now()
      logLine(io, 'info', 'reading', { path, rows })
    })
  } catch (error) {
    throw new ExitError(ExitCode.Error, messageOf(error), { cause: error })
  }
}
