import { printable } from '@etcd-ts/platform/terminal'
import type { Command, Invocation } from '../../cli/command.ts'
import { applyEnvironment } from '../../connection/environment.ts'
import { formatOf } from '../../output/display.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import { fileErrorText } from '../../process/file-error.ts'
import { checkRangeFlags, keyRange } from '../get.ts'
import { type AuditLine, auditLines } from './audit-lines.ts'
import { isAbout } from './line-keys.ts'

/** The methods that can create a revision. Entries of other methods record the revision that was current. */
const WRITE_METHODS: ReadonlySet<string> = new Set(['Put', 'DeleteRange', 'Txn', 'LeaseRevoke'])

export const audit: Command = {
  name: 'audit',
  use: 'audit [options] <filename> [key] [range_end]',
  argumentsMax: 'checked',
  rangeEndAt: 2,
  short: 'Shows writes and denied requests from an audit log',
  notes:
    'Reads the --audit-file of one member, which records the requests of its own clients, including the rotated files.\n' +
    'With a key, shows only the entries for that key or range.',
  flags: [
    { name: 'prefix', type: 'bool', usage: 'all keys that start with [key]' },
    { name: 'from-key', type: 'bool', usage: '[key] and all keys after it' },
    {
      name: 'by',
      type: 'string',
      usage: 'only requests by this user or certificate common name',
    },
    { name: 'rev', type: 'int64', usage: 'only the request that created this revision; 0: any' },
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

  const createdRevision = (line: AuditLine): boolean =>
    line.revision === revision && line.changed !== false && WRITE_METHODS.has(line.method)
  const isWanted = (line: AuditLine): boolean =>
    (revision === 0 || createdRevision(line)) &&
    (by === '' || line.user === by || line.certificate === by) &&
    (range === undefined || isAbout(line, range))
  try {
    for await (const line of auditLines(path, (warning) => io.err(`${warning}\n`))) {
      if (!isWanted(line)) continue
      io.out(`${printable(format === 'json' ? JSON.stringify(line) : formatEntry(line))}\n`)
      await io.flush()
    }
  } catch (error) {
    throw new ExitError(ExitCode.Error, fileErrorText(error), { cause: error })
  }
}

/** Formats an entry as `TIME USER ADDRESS: METHOD REQUEST: RESULT`. */
function formatEntry({ time, user, certificate, address, method, request, ...end }: AuditLine): string {
  const who = [user ?? certificate ?? 'anonymous', ...(address === undefined ? [] : [address])].join(' ')
  const { result, revision, index, changed } = end
  const change = revision === undefined ? index && `index ${index}` : `revision ${revision}`
  const outcome = changed === false ? 'nothing to change' : result === 'ok' ? (change ?? result) : result
  return `${time} ${who}: ${method} ${JSON.stringify(request)}: ${outcome}`
}
