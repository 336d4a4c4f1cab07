/** The command-line syntax of Go's `flag` package, with its error messages, which scripts match. */
import { messageOf } from '@etcd-ts/platform/error-texts'
import { quote } from './go-quote.ts'

export interface GoFlag {
  /** A boolean takes a value only after `=`, never from the next argument. */
  readonly isBool: boolean
  /** @throws Error with only the reason, if the value is invalid */
  set(text: string): void
}

/** An invalid command line. If a flag rejected its value, that error is the `cause`. */
export class GoFlagError extends Error {
  override readonly name = 'GoFlagError'
  /** Set if the error is that no flag has this name. */
  readonly unknownFlag: string | undefined

  constructor(message: string, options?: ErrorOptions & { readonly unknownFlag?: string }) {
    super(message, options)
    this.unknownFlag = options?.unknownFlag
  }
}

/**
 * Sets the leading flags of `args`: one or two dashes, then `flag=value` or `flag value`. Parsing stops at the first
 * positional argument, or after `--`.
 *
 * @returns the remaining arguments
 * @throws GoFlagError at the first invalid flag
 */
export function parseGoFlags(args: readonly string[], find: (name: string) => GoFlag | undefined): string[] {
  const queue = [...args]
  for (let arg = queue[0]; arg !== undefined && arg.length > 1 && arg.startsWith('-'); arg = queue[0]) {
    queue.shift()
    if (arg === '--') break
    const { name, value } = splitGoFlag(arg)
    if (name.startsWith('-') || name.startsWith('=')) throw new GoFlagError(`bad flag syntax: ${arg}`)
    const flag = find(name)
    if (!flag) throw new GoFlagError(`flag provided but not defined: -${name}`, { unknownFlag: name })
    const text = value ?? (flag.isBool ? 'true' : queue.shift())
    if (text === undefined) throw new GoFlagError(`flag needs an argument: -${name}`)
    try {
      flag.set(text)
    } catch (error) {
      const what = flag.isBool ? `boolean value ${quote(text)} for` : `value ${quote(text)} for flag`
      throw new GoFlagError(`invalid ${what} -${name}: ${messageOf(error)}`, { cause: error })
    }
  }
  return queue
}

/** Splits `-name=value` or `--name=value`. Without `=`, the value is undefined. */
export function splitGoFlag(arg: string): { readonly name: string; readonly value: string | undefined } {
  const bare = arg.slice(arg.startsWith('--') ? 2 : 1)
  const equals = bare.indexOf('=', 1)
  return equals < 0
    ? { name: bare, value: undefined }
    : { name: bare.slice(0, equals), value: bare.slice(equals + 1) }
}
