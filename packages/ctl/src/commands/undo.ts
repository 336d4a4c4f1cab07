import { quote, textOf } from '@etcd-ts/api'
import { type KeyChange, type KeyRange, changesBetween } from '@etcd-ts/client'
import { restoreKeys, WriteError } from '@etcd-ts/client/key-tools'
import type { Command, Invocation } from '../cli/command.ts'
import { callErrorText } from '../connection/call-error.ts'
import type { Connected } from '../connection/client-command.ts'
import { commandLine } from '../connection/command-line.ts'
import { openSession } from '../connection/session.ts'
import { isPrefixFull } from '../hints/prefix-full.ts'
import { allOf, changeViews } from '../output/changes.ts'
import { counted } from '../output/counted.ts'
import { checkFormat, display } from '../output/display.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { interruption } from '../process/interruption.ts'
import { checkRangeFlags, keyRange } from './get.ts'
import { checkReachable } from './history.ts'
import { checkSkips } from './keys/common.ts'
import { callErrorOf, UndoReport } from './undo-report.ts'
import { notableRevisions } from './undo-revisions.ts'
import { isNoSpace, undoMakingRoom } from './undo-room.ts'

const NEEDS_REVISION = 'undo command needs --rev, the revision to revert to'

export const undo: Command = {
  name: 'undo',
  use: 'undo [options] <key> [range_end]',
  argumentsMax: 'checked',
  rangeEndAt: 1,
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
  // Applying and listing revisions expect some requests to fail.
  const client = await session.connect(undefined, { warns: !flags.bool('apply') && from > 0n })
  const connected = { ...invocation, session, client }
  if (from === 0n) {
    const advice = await revisionAdvice(connected, range).catch(
      (error: unknown) => `The history could not be read: ${callErrorText(error)}`,
    )
    throw badArguments(`${NEEDS_REVISION}\n${advice}`)
  }
  await checkReachable(client, range, session)
  if (!flags.bool('apply')) {
    const planned = (await allOf(changesBetween(client.kv, range, { from }))).map(reversed)
    display(io, session.format, changeViews(planned, session))
    if (planned.length > 0) {
      io.err(`${counted(planned.length, 'key')} would change; add --apply to make the changes\n`)
    }
    return hintAtPrefix(connected, range, planned.length)
  }
  checkFormat(session.format, new UndoReport().views) // before anything changes
  const report = await (file === ''
    ? apply(connected, range, from)
    : undoMakingRoom(connected, range, from, file))
  report.print(connected)
  hintAtPrefix(connected, range, report.keys)
  const { counts } = report
  checkSkips(
    counts,
    `${counted(counts.conflict, 'key')} skipped because of a concurrent write${file === '' ? '; try again' : ''}`,
  )
}

async function apply(connected: Connected, range: KeyRange, from: bigint): Promise<UndoReport> {
  const { client } = connected
  const report = new UndoReport()
  const options = { signal: interruption() }
  const changes = changesBetween({ range: (request) => client.kv.range(request, options) }, range, { from })
  try {
    await restoreKeys((send) => send(client, options), changes, report.add)
    return report
  } catch (error) {
    report.print(connected, error)
    const cause = callErrorOf(error)
    if (isNoSpace(cause)) throw noSpaceAdvice(cause, connected, from)
    if (isPrefixFull(cause)) throw prefixFullAdvice(cause, connected, from)
    if (report.keys === 0 && !(error instanceof WriteError)) throw cause
    const text = `${callErrorText(cause)}\nThe undo is incomplete. Without --apply, it lists the keys that remain.`
    throw new ExitError(ExitCode.Error, text, { cause })
  }
}

/** `ls` and `export` take a prefix without a flag, so it is easily forgotten here. */
function hintAtPrefix({ io }: Connected, { key, rangeEnd }: KeyRange, changes: number): void {
  if (rangeEnd?.length || (changes > 0 && !textOf(key).endsWith('/'))) return
  io.err(`This covers only the key ${quote(key)}; add --prefix for all keys that start with it\n`)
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
  hintAtPrefix(connected, range, revisions.length)
  if (revisions.length === 0) return 'These keys have no changes since the last compaction.'
  return [
    'The latest and the largest changes of these keys follow. Each command previews the undo of one and all after it.',
    ...revisions.flatMap(({ revision, deleted, written }) => [
      `  revision ${revision}: ${counted(deleted, 'key')} deleted, ${written} written`,
      `    ${undoCommand(connected, `--rev=${revision - 1}`)}`,
    ]),
  ].join('\n')
}

function noSpaceAdvice(error: Error, connected: Connected, from: bigint): ExitError {
  const lines = [
    error.message,
    `The undo is incomplete. Do not compact beyond revision ${from}: that would discard the values to restore.`,
    'Either restart the members with a larger --quota-backend-bytes, or run the command below. It saves the values to a',
    `file, permanently discards the history of ALL keys before revision ${from} (or all history, if that frees too little),`,
    'defragments members of etcd, clears the alarm and restores the keys:',
    `  ${undoCommand(connected, `--rev=${from}`, '--apply', `--make-room=undo-${from}.jsonl`)}`,
  ]
  return new ExitError(ExitCode.Error, lines.join('\n'))
}

function prefixFullAdvice(error: Error, connected: Connected, from: bigint): ExitError {
  const lines = [
    error.message,
    'The undo is incomplete: the rejected transaction wrote nothing. Without --apply, it lists the keys that remain.',
    `Do not compact beyond revision ${from} yet: that would discard the values to restore.`,
    'Either restart the members with a larger limit in --quota-prefix-bytes, or save the values to a file with the',
    'command below. After that you can compact, and run it again to restore the keys:',
    `  ${undoCommand(connected, `--rev=${from}`, '--apply', `--make-room=undo-${from}.jsonl`)}`,
  ]
  return new ExitError(ExitCode.Error, lines.join('\n'))
}

function reversed({ key, before, after }: KeyChange): KeyChange {
  return { key, before: after, after: before }
}
