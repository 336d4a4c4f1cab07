/** The arguments of a watch, from the command line or from a line of `watch -i`. */
import { prefixEnd, type WatchRequest } from '@etcd-ts/client'
import { bytesOf, quote } from '@etcd-ts/api'
import type { FlagSet } from '../cli/flags.ts'
import { rejectBooleanEnd, withoutRedundant } from '../cli/surplus.ts'
import { badArguments } from '../process/exit.ts'
import { NO_END } from './get.ts'

/** Environment variables that can supply the key and the range end. */
export const WATCH_KEY = 'ETCDCTL_WATCH_KEY'
export const WATCH_RANGE_END = 'ETCDCTL_WATCH_RANGE_END'

/** The arguments of a watch: a range, and the program to run on each change. */
export interface WatchWords {
  readonly range: readonly string[]
  readonly program: readonly string[]
}

/** Reads the range from the environment. @throws ExitError if it has an end but no key */
export function rangeOfEnvironment(env: Readonly<Record<string, string | undefined>>): string[] {
  const key = env[WATCH_KEY] ?? ''
  const end = env[WATCH_RANGE_END] ?? ''
  if (key === '' && end !== '') {
    throw badArguments(`${WATCH_KEY} is empty but got ${WATCH_RANGE_END}=${quote(end)}`)
  }
  return [key, end].filter((word) => word !== '')
}

/** Splits the parsed `args` at `--`. `inherited` is the range from the environment. @throws ExitError */
export function watchWords(
  flags: FlagSet,
  args: readonly string[],
  inherited: readonly string[],
  { interactive }: { readonly interactive: boolean },
): WatchWords {
  const { dashAt } = flags
  const own = withoutRedundant({ flags, args: args.slice(0, dashAt) }, 2)
  const program = dashAt === undefined ? [] : args.slice(dashAt)
  if (dashAt !== undefined && program.length === 0) {
    throw badArguments('bad number of arguments (found separator --, but no commands)')
  }
  // In interactive mode, a line with a command to execute may add a range end to the key from the environment.
  const mayAdd = interactive && program.length > 0
  if (inherited.length > 0 && own.length > 0 && !mayAdd) {
    throw badArguments('bad number of arguments (found conflicting environment key)')
  }
  if (inherited.length === 0 && args.length === 0) throw badArguments('bad number of arguments')
  rejectBooleanEnd({ flags, args }, 1 - inherited.length)
  const range = [...inherited, ...own]
  if (range.length > 2) throw badArguments('bad number of arguments (put -- before a command to execute)')
  return { range, program }
}

export function watchRequest(flags: FlagSet, range: readonly string[]): WatchRequest {
  const [key, end] = range
  if (key === undefined) throw badArguments('bad number of arguments')
  const hasEnd = end !== undefined
  const prefix = flags.bool('prefix')
  if (hasEnd && prefix) throw badArguments('`range_end` and `--prefix` are mutually exclusive')
  const bytes = bytesOf(key)
  const isAll = prefix && bytes.length === 0
  return {
    key: isAll ? NO_END : bytes,
    ...(prefix && { rangeEnd: isAll ? NO_END : prefixEnd(bytes) }),
    ...(hasEnd && { rangeEnd: bytesOf(end) }),
    startRevision: flags.integer('rev'),
    prevKv: flags.bool('prev-kv'),
    progressNotify: flags.bool('progress-notify'),
  }
}
