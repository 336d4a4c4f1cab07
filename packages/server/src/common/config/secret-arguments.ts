/** Makes the command line fit for the log, `/debug/vars` and error messages. */
import {
  quote,
  REDACTED,
  withoutAddressPasswords,
  withoutLikelySecret,
  withoutUrlPasswords,
} from '@etcd-ts/api'
import { flagRow } from './flag-values.ts'

const FLAG = /^(-+)([^=]+)(?:=(.*))?$/s

/** Also works for an invalid command line: all words up to the next flag count as a value, as of an unquoted password. */
export function withoutSecrets(args: readonly string[]): readonly string[] {
  let flag = ''
  let awaitsSecret = false
  return args.map((argument) => {
    // A password may begin with a dash.
    const [, dashes, name, value] = awaitsSecret ? [] : (FLAG.exec(argument) ?? [])
    awaitsSecret = value === undefined && flagRow(name ?? '')?.secret === true
    if (name === undefined) return shownValue(flag, argument)
    flag = name
    return value === undefined ? argument : `${dashes}${name}=${shownValue(name, value)}`
  })
}

/** Redacts the arguments that `error` repeats. */
export function errorWithoutSecrets(error: string, args: readonly string[]): string {
  const shown = withoutSecrets(args)
  return args.reduce((text, argument, index) => {
    const redacted = shown[index]!
    const unquoted = FLAG.test(argument) ? text.replaceAll(argument, () => redacted) : text
    return unquoted.replaceAll(quote(argument), () => quote(redacted))
  }, withoutUrlPasswords(error))
}

function shownValue(flag: string, value: string): string {
  const row = flagRow(flag)
  if (row === undefined) return withoutLikelySecret(flag, value)
  return row.secret === true && value !== '' ? REDACTED : withoutAddressPasswords(value)
}
