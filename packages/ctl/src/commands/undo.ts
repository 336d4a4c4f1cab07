import { type KeyChange, type KeyRange, type UndoResult, changesBetween, undoChanges } from '@etcd-ts/client'
import type { Command, Invocation } from '../cli/command.ts'
import { callErrorText } from '../connection/call-error.ts'
import type { Connected } from '../connection/client-command.ts'
import { commandLine } from '../connection/command-line.ts'
import { openSession } from '../connection/session.ts'
import { allOf, changeViews } from '../output/changes.ts'
import { counted } from '../output/counted.ts'
import { type Views, checkFormat, display } from '../output/display.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { checkRangeFlags, keyRange } from './get.ts'
import { notableRevisions } from './undo-revisions.ts'
import { isNoSpace, undoMakingRoom } from './undo-room.ts'

const NEEDS_REVISION = 'undo command needs --rev, the revision to revert to'

export const undo: Command = {
  name: 'undo',
  use: 'undo [options] <key> [range_end]',
  short: 'Reverts keys to their values at an earlier revision',
  notes:
    'Without --apply, does a dry run and prints the changes like diff. Keys that are modified concurrently are not\n' +
    'overwritten, and keys whose lease has expired are not restored. Without --rev, lists revisions to choose from.\n\n' +
    'On a full store, --make-room permanently discards the history of all keys before --rev, or all history if that frees\n' +
    'too little. It also defragments members of etcd and clears the NOSPACE alarm. If it is interrupted, run it again.',
  flags: [
    { name: 'rev', type: 'int64', usage: 'revision to revert to' },
    { name: 'prefix', type: 'bool', usage: 'all keys that start with <key>' },
    { name: 'from-key', type: 'bool', usage: '<key> and all keys after it' },
    { name: 'apply', type: 'bool', usage: 'apply the changes instead of printing them' },
    {
      name: 'make-room',
      type: 'string',
      usage: 'save the values to this file, then compact as far as the undo needs',
    },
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
  if (from <= 0n && flags.changed('rev')) throw badArguments(NEEDS_REVISION)
  const file = flags.text('make-room')
  if (flags.changed('make-room') && (file === '' || file.startsWith('-') || !flags.bool('apply')))
    throw badArguments('--make-room needs a file name and --apply')
  const range = keyRange(flags, key, end)
  const session = await openSession(invocation)
  // Making room and listing revisions expect some requests to fail.
  const client = await session.connect(undefined, { warns: file === '' && from > 0n })
  const connected = { ...invocation, session, client }
  if (from === 0n) {
    const advice = await revisionAdvice(connected, range).catch(
      (error: unknown) => `The history could not be read: ${callErrorText(error)}`,
    )
    throw badArguments(`${NEEDS_REVISION}\n${advice}`)
  }
  const changes = changesBetween(client.kv, range, { from })
  if (!flags.bool('apply')) {
    const planned = (await allOf(changes)).map(reversed)
    display(io, session.format, changeViews(planned, session))
    if (planned.length > 0) {
      io.err(`${counted(planned.length, 'key')} would change; add --apply to make the changes\n`)
    }
    return
  }
  let undone: UndoResult = { restored: 0, refused: 0, expired: 0 }
  const views: Views = {
    simple: () => `${counted(undone.restored, 'key')} restored\n`,
    json: () => `${JSON.stringify(undone)}\n`,
  }
  checkFormat(session.format, views) // before anything changes
  undone =
    file === ''
      ? await undoChanges(client, changes).catch((error: unknown) => explainNoSpace(error, connected, from))
      : await undoMakingRoom(connected, range, from, file)
  const { refused, expired } = undone
  display(io, session.format, views)
  if (expired > 0) io.err(`${counted(expired, 'key')} skipped: lease expired\n`)
  if (refused > 0) {
    const text = `${counted(refused, 'key')} skipped because of a concurrent write${file === '' ? '; try again' : ''}`
    throw new ExitError(ExitCode.Error, text)
  }
}

/** This command for the same keys, with other options. */
function undoCommand(connected: Connected, ...options: string[]): string {
  const { args, flags, session } = connected
  const rangeFlags = ['prefix', 'from-key'].filter((name) => flags.bool(name)).map((name) => `--${name}`)
  const keys = args.some((arg) => arg.startsWith('-')) ? ['--', ...args] : args
  return commandLine(['undo', ...rangeFlags, ...options, ...keys], session.endpoints, connected)
}

async function revisionAdvice(connected: Connected, range: KeyRange): Promise<string> {
  const revisions = await notableRevisions(connected, range)
  if (revisions.length === 0) return 'These keys have no changes since the last compaction.'
  return [
    'The latest and the largest changes of these keys follow. Each command previews the undo of one and all after it.',
    ...revisions.flatMap(({ revision, deleted, written }) => [
      `  revision ${revision}: ${counted(deleted, 'key')} deleted, ${written} written`,
      `    ${undoCommand(connected, `--rev=${revision - 1}`)}`,
    ]),
  ].join('\n')
}

function explainNoSpace(error: unknown, connected: Connected, from: bigint): never {
  if (!isNoSpace(error)) throw error
  const lines = [
    error.message,
    `The undo is incomplete. Do not compact beyond revision ${from}: that would discard the values to restore.`,
    'Either restart the members with a larger --quota-backend-bytes, or run the command below. It saves the values to a',
    `file, permanently discards the history of ALL keys before revision ${from} (or all history, if that frees too little),`,
    'defragments members of etcd, clears the alarm and restores the keys:',
    `  ${undoCommand(connected, `--rev=${from}`, '--apply', `--make-room=undo-${from}.jsonl`)}`,
  ]
  throw new ExitError(ExitCode.Error, lines.join('\n'))
}

function reversed({ key, before, after }: KeyChange): KeyChange {
  return { key, before: after, after: before }
}
