import { ApiError, bytesOf, joinBytes } from '@etcd-ts/api'
import { usageOf } from '@etcd-ts/client/diagnostics'
import { ROWS_MAX } from '@etcd-ts/client/usage-tally'
import type { Command, Invocation } from '../cli/command.ts'
import type { FlagSet } from '../cli/flags.ts'
import { openSession } from '../connection/session.ts'
import { display } from '../output/display.ts'
import { usageViews } from '../output/usage.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { Progress } from './check/progress.ts'

/** Unless `--command-timeout` is given. A full store of small keys takes longer to scan than that flag's default. */
const SCAN_TIMEOUT_MS = 120_000
/** Appended to a prefix, it selects practically no key. */
const UNUSED_SUFFIX = new Uint8Array(16).fill(0xff)

export const du: Command = {
  name: 'du',
  use: 'du [options] [prefix]',
  argumentsMax: 1,
  short: 'Shows which prefixes and keys use the most space',
  notes:
    'LIVE is the size of the current values. HISTORY is the size of older values and deleted keys, which a compaction\n' +
    'frees. Only keys that the user may read are counted. With etcd, it reads all values, and the history is unknown.\n' +
    'The limits of --quota-prefix-bytes follow, if there are any. USED is LIVE plus HISTORY.',
  flags: [
    {
      name: 'depth',
      type: 'int',
      default: '2',
      usage: 'levels of prefixes to list; a level ends with a slash',
    },
    { name: 'limit', type: 'int', default: '30', usage: `maximum number of prefixes; 0: ${ROWS_MAX}` },
    { name: 'largest', type: 'int', default: '10', usage: 'number of largest keys to list' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const request = {
    prefix: bytesOf(args[0] ?? ''),
    depth: countOf(flags, 'depth'),
    prefixesMax: countOf(flags, 'limit') || ROWS_MAX,
    keysMax: countOf(flags, 'largest'),
  }
  const session = await openSession(invocation)
  // A warning would report etcd's Unimplemented as a failure.
  const client = await session.connect(undefined, { warns: false })
  let progress: Progress | undefined
  const onProgress = (keysRead: number, keysTotal: number): void => {
    if (keysRead < keysTotal && io.errIsTerminal) progress ??= new Progress(io, keysTotal, 'err')
    progress?.show(keysRead)
  }
  let { timeoutMs } = session
  if (!flags.changed('command-timeout')) {
    // An empty scan comes first, so that an unreachable member is reported as soon as by other commands.
    await usageOf(client, { prefix: joinBytes([request.prefix, UNUSED_SUFFIX]) }, { timeoutMs }).catch(
      explain,
    )
    timeoutMs = SCAN_TIMEOUT_MS
  }
  const usage = await usageOf(client, request, { timeoutMs, onProgress })
    .catch(explain)
    .finally(() => progress?.erase())
  display(io, session.format, usageViews(usage, session, request.prefixesMax))
}

function countOf(flags: FlagSet, name: string): number {
  const count = flags.integer(name)
  if (count < 0 || count > ROWS_MAX) throw badArguments(`--${name} must be between 0 and ${ROWS_MAX}`)
  return Number(count)
}

const ADVICE: Partial<Record<ApiError['reason'], string>> = {
  permissionDenied: 'name a prefix whose keys this user may all read',
  compacted: 'the store was compacted while its keys were being read; try again, or name a longer prefix',
  tooManyRequests: 'the member is busy with other du commands; try again',
}

function explain(error: unknown): never {
  if (!(error instanceof ApiError) || ADVICE[error.reason] === undefined) throw error
  throw new ExitError(ExitCode.Error, `${error.message} (${ADVICE[error.reason]})`, { cause: error })
}
