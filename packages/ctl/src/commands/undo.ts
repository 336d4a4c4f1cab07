import { type KeyChange, type Undone, changesBetween, undoChanges } from '@etcd-ts/client'
import type { Command, Invocation } from '../cli/command.ts'
import { openSession } from '../connection/session.ts'
import { allOf, changeViews } from '../output/changes.ts'
import { type Views, checkFormat, display } from '../output/display.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { checkRangeFlags, keyRange } from './get.ts'

export const undo: Command = {
  name: 'undo',
  use: 'undo [options] <key> [range_end]',
  short: 'Reverts keys to their values at an earlier revision',
  notes:
    'Without --apply, does a dry run and prints the changes like diff. Keys that are modified concurrently are not\n' +
    'overwritten, and keys whose lease has expired are not restored.',
  flags: [
    { name: 'rev', type: 'int64', usage: 'revision to revert to' },
    { name: 'prefix', type: 'bool', usage: 'all keys that start with <key>' },
    { name: 'from-key', type: 'bool', usage: '<key> and all keys after it' },
    { name: 'apply', type: 'bool', usage: 'apply the changes instead of printing them' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [key, end] = args
  if (key === undefined || args.length > 2) {
    throw badArguments('undo command needs one argument as key and an optional argument as range_end')
  }
  checkRangeFlags(flags)
  const from = flags.integer('rev')
  if (from <= 0n) throw badArguments('undo command needs --rev, the revision to revert to')
  const session = await openSession(invocation)
  const client = await session.connect()
  const changes = changesBetween(client.kv, keyRange(flags, key, end), { from })
  if (!flags.bool('apply')) {
    const planned = (await allOf(changes)).map(reversed)
    display(io, session.format, changeViews(planned, session))
    if (planned.length > 0) {
      io.err(`${countOf(planned.length)} would change; add --apply to make the changes\n`)
    }
    return
  }
  let undone: Undone = { restored: 0, refused: 0, expired: 0 }
  const views: Views = {
    simple: () => `${countOf(undone.restored)} restored\n`,
    json: () => `${JSON.stringify(undone)}\n`,
  }
  checkFormat(session.format, views) // before anything changes
  undone = await undoChanges(client, changes)
  const { refused, expired } = undone
  display(io, session.format, views)
  if (expired > 0) io.err(`${countOf(expired)} skipped: lease expired\n`)
  if (refused > 0) {
    const text = `${countOf(refused)} skipped because of a concurrent write; try again`
    throw new ExitError(ExitCode.Error, text)
  }
}

function countOf(keys: number): string {
  return keys === 1 ? '1 key' : `${keys} keys`
}

function reversed({ key, before, after }: KeyChange): KeyChange {
  return { key, before: after, after: before }
}
