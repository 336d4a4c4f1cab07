import type { Command, Invocation } from '../../cli/command.ts'
import { applyEnvironment } from '../../connection/environment.ts'
import { formatOf } from '../../output/display.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import { fileErrorText } from '../../process/file-error.ts'
import { checkRangeFlags, keyRange } from '../get.ts'
import { type AuditLine, auditLines } from './audit-lines.ts'
import { isAbout } from './line-keys.ts'

/** The calls that can make a revision. All others tell the revision that they found. */
const MAKERS: ReadonlySet<string> = new Set(['Put', 'DeleteRange', 'Txn', 'LeaseRevoke'])

export const audit: Command = {
  name: 'audit',
  use: 'audit [options] <filename> [key] [range_end]',
  short: 'Shows who has changed keys, users or members, and who was refused',
  notes:
    'Reads the file of --audit-file, which each member writes for its own clients, and the older files beside it. With a key,\n' +
    'only the lines about it are shown.',
  flags: [
    { name: 'prefix', type: 'bool', usage: 'all keys that start with [key]' },
    { name: 'from-key', type: 'bool', usage: '[key] and all keys after it' },
    {
      name: 'by',
      type: 'string',
      usage: 'only what this user, or the owner of this certificate, has asked for',
    },
    { name: 'rev', type: 'int64', usage: 'only what has made this revision; 0: any' },
  ],
  run,
}

async function run({ args, flags, globals, io }: Invocation): Promise<void> {
  const [path, key, end] = args
  if (path === undefined || args.length > 3)
    throw badArguments('audit command needs a filename, and an optional key and range_end')
  checkRangeFlags(flags)
  const isRange = key !== undefined || flags.bool('prefix') || flags.bool('from-key')
  const range = isRange ? keyRange(flags, key ?? '', end) : undefined
  const revision = Number(flags.integer('rev'))
  const by = flags.text('by')
  applyEnvironment(flags, globals, io)
  const format = formatOf(flags)
  if (format !== 'simple' && format !== 'json')
    throw new ExitError(ExitCode.BadFeature, `${format} not supported as output format`)

  const hasMade = (line: AuditLine): boolean =>
    line.revision === revision && line.changed !== false && MAKERS.has(line.method)
  const isWanted = (line: AuditLine): boolean =>
    (revision === 0 || hasMade(line)) &&
    (by === '' || line.user === by || line.certificate === by) &&
    (range === undefined || isAbout(line, range))
  try {
    for await (const line of auditLines(path, (warning) => io.err(`${warning}\n`))) {
      if (!isWanted(line)) continue
      io.out(format === 'json' ? `${JSON.stringify(line)}\n` : sentenceOf(line))
      await io.flush()
    }
  } catch (error) {
    throw new ExitError(ExitCode.Error, fileErrorText(error), { cause: error })
  }
}

/** `TIME USER ADDRESS: CALL REQUEST: RESULT`. */
function sentenceOf({ time, user, certificate, address, method, request, ...end }: AuditLine): string {
  const who = [user ?? certificate ?? 'somebody', ...(address === undefined ? [] : [address])].join(' ')
  const { result, revision, index, changed } = end
  const change = revision === undefined ? index && `index ${index}` : `revision ${revision}`
  const outcome = changed === false ? 'nothing to change' : result === 'ok' ? (change ?? result) : result
  return `${time} ${who}: ${method} ${JSON.stringify(request)}: ${outcome}\n`
}
