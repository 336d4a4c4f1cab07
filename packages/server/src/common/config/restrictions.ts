/**
 * A restriction takes effect, or the member does not start. This file decides whether a setting that the member ignores
 * is a restriction. The flag table marks the flags that can be one.
 */
import { isDeepStrictEqual } from 'node:util'
import { ConfigError } from './diagnostics.ts'
import { defaultValue, type FlagValue } from './flag-types.ts'
import type { FlagValues, KnownRow } from './flag-values.ts'

export interface IgnoredSetting {
  /** The flag that it was meant to set. */
  readonly row: KnownRow
  /** Whether its name only resembles that of the flag. Such a setting also needs a value that fits the flag. */
  readonly isGuess?: boolean
  /** @returns undefined if it is empty @throws ConfigError if the value does not fit the flag */
  read(): FlagValue | undefined
}

export function restricts(row: KnownRow, value: FlagValue): boolean {
  if (row.restricts !== true) return false
  if (Array.isArray(value)) return value.some((item) => item !== '') && !value.includes('*')
  return value !== '' && value !== defaultValue(row)
}

/** Whether the setting asks for a restriction that is not among the `effective` values. */
export function isLostRestriction(setting: IgnoredSetting, effective: FlagValues): boolean {
  const { row, isGuess = false } = setting
  if (row.restricts !== true) return false
  // A CA makes the peer listeners require a certificate, which is all that this flag does.
  if (row.name === 'peer-client-cert-auth' && effective.get('peer-trusted-ca-file') !== '') return false
  const current = effective.get(row.name)
  try {
    const value = setting.read()
    return value !== undefined && restricts(row, value) && !isDeepStrictEqual(sorted(value), sorted(current))
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    return !isGuess && !restricts(row, current)
  }
}

function sorted(value: FlagValue): unknown {
  return Array.isArray(value) ? value.map(String).toSorted() : value
}
