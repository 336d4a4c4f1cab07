import { ApiError, bytesOf } from '@etcd-ts/api'
import { usageOf } from '@etcd-ts/client'
import { ROWS_MAX } from '@etcd-ts/client/usage-tally'
import type { Command, Invocation } from '../cli/command.ts'
import type { FlagSet } from '../cli/flags.ts'
import { openSession } from '../connection/session.ts'
import { display } from '../output/display.ts'
import { usageViews } from '../output/usage.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'
import { Progress } from './check/progress.ts'

export const du: Command = {
  name: 'du',
  use: 'du [options] [prefix]',
  short: 'Shows which prefixes and keys use the most space',
  notes:
    'LIVE is the size of the current values. HISTORY is the size of older values and deleted keys, which a compaction\n' +
    'frees. Only keys that the user may read are counted. With etcd, it reads all values, and the history is unknown.',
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
  if (args.length > 1) throw badArguments('du command takes at most one argument as prefix')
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
  const usage = await usageOf(client, request, { timeoutMs: session.timeoutMs, onProgress })
    .catch(explain)
    .finally(() => progress?.erase())
  display(io, session.format, usageViews(usage, session))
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
