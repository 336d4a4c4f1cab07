import { quote } from '@etcd-ts/api'
import { EtcdError } from '@etcd-ts/client'
import {
  applyImport,
  type Change,
  checkFile,
  FileError,
  type Plan,
  planRevision,
  type PreviewedChange,
  previewImport,
  type Settled,
  WriteError,
} from '@etcd-ts/client/key-tools'
import { TextError } from '@etcd-ts/platform'
import { printable } from '@etcd-ts/platform/terminal'
import type { Command, Invocation } from '../../cli/command.ts'
import { callErrorText } from '../../connection/call-error.ts'
import { onlyArgument } from '../../connection/client-command.ts'
import { openSession, type Session } from '../../connection/session.ts'
import { rereadable } from '../../files/rereadable.ts'
import { checkFormat } from '../../output/display.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import { fileErrorText } from '../../process/file-error.ts'
import { interruption } from '../../process/interruption.ts'
import type { Io } from '../../process/io.ts'
import { checkSkips, isCompacted, progressLog, revisionOf, shownKey, SKIP_TEXTS, targetOf } from './common.ts'

const MARKS = { created: '+', changed: '~', deleted: '-' }
const DELETION_NOTES = {
  certainly: ' (deleted after the export)',
  possibly: ' (new, or deleted after the export)',
}
const SAMPLE_BYTES = 40
const PREFIX_ADVICE =
  'Raise the limit in --quota-prefix-bytes, or delete keys of that prefix and compact. A compaction discards the\n' +
  'history that an undo needs, and requires a new plan, without --rev.'

export const importCommand: Command = {
  name: 'import',
  use: 'import [options] <filename>',
  argumentsMax: 'checked',
  short: 'Writes the keys of an exported file',
  notes:
    'Without --apply, prints the plan and changes nothing. Keys that are modified after the plan are not overwritten,\n' +
    'and keys whose lease does not exist are not written. The file name - is standard input.',
  flags: [
    { name: 'apply', type: 'bool', usage: 'make the changes' },
    {
      name: 'prune',
      type: 'bool',
      usage: "delete the keys under the file's prefix that are not in the file",
    },
    { name: 'rev', type: 'int64', usage: 'revision of the plan that you reviewed; 0: make a new plan' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const path = onlyArgument(args, 'import command needs one argument: a file, or - for standard input')
  const revision = revisionOf(flags)
  const readPassword = (): never => {
    throw badArguments('standard input holds the file, so give the password in ETCDCTL_PASSWORD')
  }
  const session = await openSession(invocation, path === '-' ? { readPassword } : {})
  checkFormat(session.format, { simple: () => '' })
  const prunes = flags.bool('prune')
  try {
    const file = await checkFile(rereadable(path), progressLog(io, 'checking the file'))
    if (prunes && file.prefix === undefined)
      throw badArguments('--prune needs a file with a "prefix", as `etcdctl export` writes it')
    const target = await targetOf(session)
    const current = await planRevision(target, file)
    if (revision > current)
      throw badArguments(`--rev is above the current revision, ${current}; is the plan from another cluster?`)
    const plan = { target, file, prunes, revision: revision || current }
    await (flags.bool('apply') ? apply : show)(plan, session, io)
  } catch (error) {
    if (error instanceof ExitError) throw error
    const code = error instanceof FileError ? ExitCode.InvalidInput : ExitCode.Error
    const isMisencoded = error instanceof FileError && error.cause instanceof TextError
    const where = isMisencoded ? `${path === '-' ? 'standard input' : path}: ` : ''
    throw new ExitError(code, printable(where + failureText(error)), { cause: error })
  }
}

async function show(plan: Plan, session: Session, io: Io): Promise<void> {
  const { file, revision } = plan
  const counts = { created: 0, changed: 0, deleted: 0, expired: 0, denied: 0 }
  const report = progressLog(io, 'comparing')
  for await (const { changes, done } of previewImport(plan)) {
    for (const { type } of changes) counts[type]++
    io.out(changes.map((change) => `${lineOf(change, change.type, session)}${detailsOf(change)}\n`).join(''))
    await io.flush()
    report(done, file.count)
  }
  const { created, changed, deleted, expired, denied } = counts
  const rest = `${expired + denied} to skip, ${file.count - created - changed - expired - denied} unchanged`
  io.err(`Plan: ${created} to create, ${changed} to change, ${deleted} to delete, ${rest}\n`)
  if (created + changed + deleted > 0) io.err(`To make these changes, add: --apply --rev=${revision}\n`)
}

async function apply(plan: Plan, session: Session, io: Io): Promise<void> {
  const { file, revision } = plan
  const counts = { created: 0, changed: 0, deleted: 0, expired: 0, conflict: 0, denied: 0, tooLarge: 0 }
  let revisionBefore: number | undefined
  let found = 0
  let unknown: readonly Change[] = []
  const report = progressLog(io, 'importing')
  const signal = interruption()
  const lines: string[] = []
  const resume = `To continue, repeat the command with --rev=${revision}`
  const outputFailure = (cause: string): string =>
    `cannot write to standard output (${cause}), so some changes are missing from the list.\n${resume}`
  const print = (): void => {
    try {
      io.out(lines.splice(0).join(''))
    } catch (cause) {
      throw new ExitError(ExitCode.Error, outputFailure(fileErrorText(cause)), { cause })
    }
  }
  const summarize = (): void => {
    const { created, changed, deleted, expired, conflict, denied, tooLarge } = counts
    const skipped = expired + conflict + denied + tooLarge
    io.err(`${created} created, ${changed} changed, ${deleted} deleted, ${skipped} skipped\n`)
    if (created + changed + deleted + unknown.length === 0) return
    io.err(`Revision before the import: ${revisionBefore}\n`)
    io.err('An undo to it also reverts what others have written since, so review its dry run.\n')
    if (found > 0)
      io.err(
        `${found} of the changes had been made already. To revert an earlier run too, use the revision that it printed.\n`,
      )
  }
  // The process exits as soon as its output is closed, as by `| head`.
  const onExit = (): void => {
    summarize()
    io.err(`Error: ${outputFailure('it was closed')}\n`)
  }
  process.on('exit', onExit)
  try {
    await applyImport(plan, {
      withNewer: true,
      signal,
      onStart: (current) => (revisionBefore = current),
      onSettled(change, result, wasFound) {
        if (wasFound) found++
        counts[result]++
        lines.push(`${lineOf(change, result, session)}\n`)
      },
      onKeys(done) {
        print()
        report(done, file.count)
        return io.flush()
      },
    })
  } catch (error) {
    if (error instanceof FileError || error instanceof ExitError) throw error
    if (error instanceof WriteError && error.cause.outcome === 'unknown')
      unknown = (error as WriteError<Change>).edits
    lines.push(...unknown.map(({ key }) => `? ${shownKey(key, session)}\n`))
    print()
    // The trial of the largest put fails with the bare error.
    const cause = error instanceof WriteError ? error.cause : error
    const text = [
      error === signal.reason ? 'interrupted' : failureText(error),
      'The import is incomplete: only the listed changes were made.',
      unknown.length > 0 && `Of the ${unknown.length} marked with ?, either all or none were made.`,
      cause instanceof EtcdError && cause.reason === 'prefixQuotaExceeded' && PREFIX_ADVICE,
      !isCompacted(error) && resume,
    ]
    throw new ExitError(ExitCode.Error, text.filter(Boolean).join('\n'), { cause: error })
  } finally {
    process.off('exit', onExit)
    summarize()
  }
  checkSkips(
    counts,
    `${counts.conflict} of the keys changed after the plan; review a new plan, without --apply and --rev`,
  )
}

function failureText(error: unknown): string {
  if (isCompacted(error)) return 'the revision of the plan has been compacted; make a new plan, without --rev'
  if (error instanceof WriteError) {
    const { key, wanted } = (error as WriteError<Change>).edits[0]!
    return `${error.message}, in the transaction that starts at ${quote(key)}${wanted ? ` (line ${wanted.line})` : ''}`
  }
  return error instanceof Error && 'syscall' in error ? fileErrorText(error) : callErrorText(error)
}

function lineOf({ key, isNewer, wasDeleted }: PreviewedChange, result: Settled, session: Session): string {
  const name = shownKey(key, session)
  if (result !== 'created' && result !== 'changed' && result !== 'deleted')
    return `! ${name} (skipped: ${SKIP_TEXTS[result]})`
  const note = wasDeleted ? DELETION_NOTES[wasDeleted] : isNewer ? ' (modified after the export)' : ''
  return `${MARKS[result]} ${name}${note}`
}

function leaseNote(lease = 0n): string {
  return lease === 0n ? '' : ` (lease ${lease.toString(16)})`
}

/** The old and the new value. Long ones are shown from shortly before their first difference. */
function detailsOf({ type, stored, wanted }: Change): string {
  if (wanted === undefined) return leaseNote(stored?.lease)
  if (type === 'expired' || type === 'denied') return ''
  let same = 0
  while (same < wanted.value.length && wanted.value[same] === stored?.value[same]) same++
  const from = same < SAMPLE_BYTES ? 0 : same - SAMPLE_BYTES / 2
  const samples = (stored ? [stored, wanted] : [wanted]).map(({ value, lease }) => {
    const text =
      quote(value.subarray(from, from + SAMPLE_BYTES)) + (value.length > from + SAMPLE_BYTES ? '...' : '')
    return `${from > 0 ? '...' : ''}${text}${leaseNote(lease)}`
  })
  return `: ${samples.join(' -> ')}`
}
