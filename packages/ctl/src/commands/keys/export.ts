import { exportKeys } from '@etcd-ts/client/key-tools'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { checkFormat } from '../../output/display.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import { isSerializable } from '../consistency.ts'
import { isCompacted, progressLog, revisionOf } from './common.ts'
import { CONSISTENCY_FLAG, readTargetOf } from './read-target.ts'

export const exportCommand: Command = {
  name: 'export',
  use: 'export [options] [prefix]',
  argumentsMax: 1,
  short: 'Prints the keys under a prefix as a file for import',
  notes:
    'The output is JSON with one key per line, all from one revision. Only binary data is encoded, as base64.',
  flags: [
    { name: 'rev', type: 'int64', usage: 'revision to export; 0: the current one' },
    { name: 'prefix', type: 'bool', usage: 'accepted as in get; the argument is always a prefix' },
    CONSISTENCY_FLAG,
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  if (flags.changed('prefix') && !flags.bool('prefix'))
    throw badArguments('export always takes a prefix; use `get -w json` to save a single key')
  const revision = revisionOf(flags)
  const serializable = isSerializable(flags)
  const session = await openSession(invocation, { readPassword: (prompt) => io.readSecret(prompt, 'err') })
  checkFormat(session.format, { simple: () => '', json: () => '' })
  const report = progressLog(io, 'exporting')
  const target = await readTargetOf(session, io, serializable)
  try {
    for await (const { text, done, total } of exportKeys(target, args[0] ?? '', { revision, serializable })) {
      io.out(text)
      await io.flush()
      report(done, total)
    }
  } catch (error) {
    if (!isCompacted(error)) throw error
    const text = 'the revision has been compacted, so the export is incomplete; export the current revision'
    throw new ExitError(ExitCode.Error, text, { cause: error })
  }
}
