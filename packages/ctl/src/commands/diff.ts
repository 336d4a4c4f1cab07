import { parseInteger } from '@etcd-ts/api'
import { changesBetween } from '@etcd-ts/client'
import type { Command, Invocation } from '../cli/command.ts'
import { openSession } from '../connection/session.ts'
import { allOf, changeViews } from '../output/changes.ts'
import { display } from '../output/display.ts'
import { badArguments } from '../process/exit.ts'
import { NO_END, checkRangeFlags, keyRange } from './get.ts'
import { checkReachable } from './history.ts'

export const diff: Command = {
  name: 'diff',
  use: 'diff [options] <revision> <revision> [key] [range_end]',
  argumentsMax: 'checked',
  rangeEndAt: 3,
  short: 'Shows how keys differ between two revisions',
  notes:
    'Revision 0 is the current revision. Without a key, all keys are compared. Each changed key is followed by its\n' +
    'value at the first revision (-) and at the second (+), quoted as by history.',
  flags: [
    { name: 'prefix', type: 'bool', usage: 'all keys that start with [key]' },
    { name: 'from-key', type: 'bool', usage: '[key] and all keys after it' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [first, second, key, end] = args
  if (first === undefined || second === undefined || args.length > 4) {
    throw badArguments('diff command needs two revisions, and an optional key and range_end')
  }
  checkRangeFlags(flags)
  const revisions = { from: revisionOf(first), to: revisionOf(second) }
  const range = key === undefined ? { key: NO_END, rangeEnd: NO_END } : keyRange(flags, key, end)
  const session = await openSession(invocation)
  const client = await session.connect()
  await checkReachable(client, range, session)
  const changes = await allOf(changesBetween(client.kv, range, revisions))
  display(io, session.format, changeViews(changes, session))
}

export function revisionOf(text: string): bigint {
  try {
    return parseInteger(text, { base: 10, signed: false })
  } catch {
    throw badArguments(`bad revision ${text}`)
  }
}
