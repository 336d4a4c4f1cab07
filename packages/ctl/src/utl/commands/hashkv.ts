import { statSync } from 'node:fs'
import { hashKvOf } from '@etcd-ts/data-dir'
import type { Command, Invocation } from '../../cli/command.ts'
import { warnOfLaterEntries } from '../../files/later-entries.ts'
import { display, formatOf } from '../../output/display.ts'
import { fieldLine } from '../../output/fields.ts'
import { styleOf } from '../../output/style.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import { fileErrorText } from '../../process/file-error.ts'

export const hashkv: Command = {
  name: 'hashkv',
  use: 'hashkv <filename>',
  argumentsMax: 'checked',
  short: 'Shows a hash of the keys and their history in a database or snapshot file',
  flags: [{ name: 'rev', type: 'int64', usage: 'highest revision to include (default: all revisions)' }],
  oneArgument: true,
  run,
}

async function run({ args, flags, io }: Invocation): Promise<void> {
  const [path] = args
  if (path === undefined || args.length > 1) {
    throw new ExitError(ExitCode.Error, `accepts 1 arg(s), received ${args.length}`)
  }
  const format = formatOf(flags)
  const style = styleOf(flags, io)
  if (style.statsDatabase) statSync(path)
  const { hash, revision, compactRevision } = await hashKvOf(path, flags.integer('rev')).catch(
    (error: unknown) => {
      // mvcc errors start with "etcdserver:", although no server is involved here.
      const text = fileErrorText(error).replace(/^etcdserver: /, '')
      throw new ExitError(ExitCode.Error, text, { cause: error })
    },
  )
  await warnOfLaterEntries(path, io)
  const cells = [hash, revision, compactRevision].map(String)
  display(io, format, {
    simple: () => `${cells.join(', ')}\n`,
    table: () => style.table(['hash', 'hash revision', 'compact revision'], [cells]),
    json: () => `${JSON.stringify({ hash, hashRevision: revision, compactRevision })}\n`,
    fields: () =>
      fieldLine('Hash', hash) +
      fieldLine('Hash revision', revision) +
      fieldLine('Compact revision', compactRevision),
  })
}
