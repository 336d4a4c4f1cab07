/** Rejects the arguments that a command would drop or misread. */
import { surplusArguments } from '@etcd-ts/api'
import { badArguments } from '../process/exit.ts'
import { type Command, type Invocation, pathOf } from './command.ts'
import type { FlagSet } from './flags.ts'

type Parsed = Pick<Invocation, 'flags' | 'args'>

/** @throws ExitError if the last command of `path` would drop or misread an argument. It is not shown: it may be part of a secret */
export function checkArguments(path: readonly Command[], parsed: Parsed & Pick<Invocation, 'io'>): void {
  const { argumentsMax = 0, rangeEndAt } = path.at(-1)!
  if (rangeEndAt !== undefined) rejectBooleanEnd(parsed, rangeEndAt)
  if (argumentsMax === 'checked') return
  // After an argument, a repeated word may be the rest of an unquoted value.
  const repeated = argumentsMax === 0 ? knownWords(path, parsed).map(withoutScheme) : []
  const args = withoutRedundant(parsed, argumentsMax).filter((arg) => !repeated.includes(withoutScheme(arg)))
  const text = surplusArguments(pathOf(path.slice(1)), args, argumentsMax)
  if (text !== undefined) throw badArguments(text)
}

/** @throws ExitError for `KEY --flag true`, which would be the range from KEY to `true`, and for `--flag true KEY` */
export function rejectBooleanEnd({ flags, args }: Parsed, rangeEndAt: number): void {
  if (!args[rangeEndAt]) return
  for (const [at, part] of [
    [rangeEndAt, 'end'],
    [rangeEndAt - 1, 'start'],
  ] as const) {
    const flag = flags.detachedBooleans.get(at)
    const word = args[at]!
    // Flags often precede a range, and the shorter words may well be its start.
    if (flag === undefined || (part === 'start' && !/^(true|false)$/i.test(word))) continue
    throw badArguments(
      `"${word}" after ${flag} would be the ${part} of a key range; write ${flag}=${/^([ty1]|on)/i.test(word)}, or put the range ${part} before the flag`,
    )
  }
}

/** Omits the arguments after the first `countMax` that mean nothing: an empty one, and the `true` of `--flag true`. */
export function withoutRedundant({ flags, args }: Parsed, countMax: number): string[] {
  const isRedundant = (arg: string, at: number): boolean =>
    arg === '' || (flags.detachedBooleans.has(at) && arg.toLowerCase() === 'true')
  return args.filter((arg, at) => at < countMax || !isRedundant(arg, at))
}

/** What the command has been told already: its name, the values of its flags, and its endpoints. */
function knownWords(path: readonly Command[], { flags, io }: Pick<Invocation, 'flags' | 'io'>): string[] {
  const hasEndpoints = path[0]!.sharedFlags?.some(({ name }) => name === 'endpoints') === true
  const endpoints = hasEndpoints ? endpointsOf(flags, io.env['ETCDCTL_ENDPOINTS']) : []
  const words = [...path.map(({ name }) => name), ...flags.givenTexts(), ...endpoints]
  // One of several endpoints is meant to select that one.
  return endpoints.length > 1 ? words.filter((word) => !endpoints.includes(word)) : words
}

/** The environment is applied to the flags only when the command connects. */
function endpointsOf(flags: FlagSet, variable: string | undefined): readonly string[] {
  return variable && !flags.changed('endpoints') ? variable.split(',') : flags.texts('endpoints')
}

function withoutScheme(word: string): string {
  return word.replace(/^https?:\/\//, '')
}
