import { quote } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { ConfigError, note, REDACTED, type Note } from './diagnostics.ts'
import { ignoredFlags } from './flag-table.ts'
import { flagRow, FlagValues } from './flag-values.ts'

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

/**
 * Parses flags by the rules of Go's `flag` package: one or two dashes, `-flag=value` or `-flag value`, and boolean
 * values only after `=`. Parsing stops at the first non-flag argument, or after `--`.
 */
export function parseCommandLine(args: readonly string[]): CommandLine {
  const values = new FlagValues()
  const given = new Set<string>()
  const notes: Note[] = []
  let at = 0
  while (at < args.length) {
    const argument = args[at] ?? ''
    if (!argument.startsWith('-') || argument === '-') break
    at++
    if (argument === '--') break
    const { name, value } = split(argument)
    if (name === '' || name.startsWith('-') || name.startsWith('=')) {
      return { kind: 'invalid', error: `bad flag syntax: ${argument}` }
    }
    const row = flagRow(name)
    if (row === undefined) {
      if (name === 'help' || name === 'h') return { kind: 'help' }
      if (!ignored.has(name)) return { kind: 'invalid', error: `flag provided but not defined: -${name}` }
      notes.push(noLongerSupported(name))
    } else if (row.kind === 'bool') {
      try {
        values.setText(row, value ?? 'true')
      } catch (error) {
        return {
          kind: 'invalid',
          error: `invalid boolean value ${quote(value ?? '')} for -${name}: ${messageOf(error)}`,
        }
      }
    } else {
      if (value === undefined && at === args.length) {
        return { kind: 'invalid', error: `flag needs an argument: -${name}` }
      }
      const text = value ?? args[at++] ?? ''
      try {
        values.setText(row, text)
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error
        return { kind: 'invalid', error: `invalid value ${quote(text)} for flag -${name}: ${error.message}` }
      }
      if (row.kind === 'urls' && text === '' && row.default !== '')
        notes.push(note('warn', 'flag is empty, ignoring it', { flag: name }))
    }
    given.add(name)
  }
  return { kind: 'parsed', values, given, rest: args.slice(at), notes }
}

export function noLongerSupported(name: string): Note {
  return note('warn', 'flag is no longer supported, ignoring it', { flag: name })
}

/** Redacts the values of secret flags, so that the arguments can be logged. */
export function withoutSecrets(args: readonly string[]): readonly string[] {
  return args.map((argument, index) => {
    const { name, value } = split(argument)
    if (value !== undefined && flagRow(name)?.secret === true)
      return `${argument.slice(0, -value.length)}${REDACTED}`
    const before = args[index - 1] ?? ''
    const isValue =
      before.startsWith('-') && !before.includes('=') && flagRow(split(before).name)?.secret === true
    return isValue ? REDACTED : argument
  })
}

function split(argument: string): { name: string; value: string | undefined } {
  const bare = argument.slice(argument.startsWith('--') ? 2 : 1)
  const equals = bare.indexOf('=', 1)
  return equals < 0
    ? { name: bare, value: undefined }
    : { name: bare.slice(0, equals), value: bare.slice(equals + 1) }
}
