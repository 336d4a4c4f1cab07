import { GoFlagError, parseGoFlags, splitGoFlag } from '@etcd-ts/api'
import { ConfigError, note, type Note, useInstead } from './diagnostics.ts'
import { ignoredFlags, removedFlags } from './flag-table.ts'
import { flagRow, FlagValues } from './flag-values.ts'
import { errorWithoutSecrets } from './secret-arguments.ts'

const ignored = new Set(ignoredFlags)

export type CommandLine =
  | {
      readonly kind: 'parsed'
      readonly values: FlagValues
      /** Names of the given flags, including ignored ones. */
      readonly given: ReadonlySet<string>
      /** Arguments after the flags. */
      readonly rest: readonly string[]
      readonly notes: readonly Note[]
    }
  | { readonly kind: 'help' }
  | { readonly kind: 'invalid'; readonly error: string }

/** Parses flags by the rules of Go's `flag` package. */
export function parseCommandLine(args: readonly string[]): CommandLine {
  const values = new FlagValues()
  const given = new Set<string>()
  const notes: Note[] = []
  try {
    const rest = parseGoFlags(args, (name) => {
      given.add(name)
      const row = flagRow(name)
      if (row === undefined)
        return ignored.has(name)
          ? { isBool: true, set: () => notes.push(noLongerSupported(name)) }
          : undefined
      return {
        isBool: row.kind === 'bool',
        set(text) {
          values.setText(row, text)
          if (row.kind === 'urls' && text === '' && row.default !== '')
            notes.push(note('warn', 'flag is empty, ignoring it', { flag: name }))
        },
      }
    })
    return { kind: 'parsed', values, given, rest, notes }
  } catch (error) {
    if (!(error instanceof GoFlagError)) throw error
    if (error.cause !== undefined && !(error.cause instanceof ConfigError)) throw error.cause
    if (error.unknownFlag === 'help' || error.unknownFlag === 'h') return { kind: 'help' }
    const replacement = removedFlags.get(error.unknownFlag ?? '')
    const text = replacement && useInstead(`--${error.unknownFlag}`, `--${replacement}`)
    return { kind: 'invalid', error: text ?? errorWithoutSecrets(error.message, args) }
  }
}

/** What to type instead, if the argument `stray` seems to belong to the one `before` it. */
export function strayAdvice(before: string, stray: string): string | undefined {
  if (before.endsWith(','))
    return `the space after a comma ended the list before '${stray}'; remove that space`
  const { name, value } = splitGoFlag(before)
  const isBareBoolean = before.startsWith('-') && value === undefined && flagRow(name)?.kind === 'bool'
  if (!isBareBoolean || !/^(true|false|[tf01])$/i.test(stray)) return undefined
  return `${before} takes no separate value, so '${stray}' was read as an argument; write ${before}=${stray.toLowerCase()}`
}

export function noLongerSupported(name: string): Note {
  return note('warn', 'flag is no longer supported, ignoring it', { flag: name })
}
