import { parseInteger } from '@etcd-ts/api'
import type { Command, Invocation } from '../cli/command.ts'
import { badArguments } from '../process/exit.ts'
import { openSession } from '../connection/session.ts'

export const compaction: Command = {
  name: 'compaction',
  use: 'compaction [options] <revision>',
  short: 'Compacts the key history, discarding everything before a revision',
  flags: [
    { name: 'physical', type: 'bool', usage: 'wait until the history has been removed from the database' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [text] = args
  if (text === undefined || args.length > 1) throw badArguments('compaction command needs 1 argument')
  const revision = parseInteger(text, { base: 10, signed: true })
  const session = await openSession(invocation)
  const client = await session.connect()
  await client.kv.compact({ revision, physical: flags.bool('physical') }, session)
  io.out(`compacted revision ${revision}\n`)
}
