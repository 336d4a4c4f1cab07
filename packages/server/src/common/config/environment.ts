import { quote, REDACTED, withoutAddressPasswords, withoutLikelySecret } from '@etcd-ts/api'
import { dataPaths } from '@etcd-ts/data-dir'
import type { Disk } from '@etcd-ts/platform'
import { noLongerSupported } from './command-line.ts'
import { ConfigError, note, type Note, useInstead } from './diagnostics.ts'
import { flagTable, ignoredFlags, removedFlags } from './flag-table.ts'
import { flagRow, type FlagValues } from './flag-values.ts'
import type { ServerConfig } from './server-config.ts'
import { hintFor } from './variable-hints.ts'

export type Environment = Readonly<Record<string, string | undefined>>

export type EnvironmentResult = {
  readonly notes: readonly Note[]
  /** Set if startup must fail. etcd logs a `conflict` as fatal, and reports `invalid` like any other bad flag value. */
  readonly failure?: { readonly kind: 'conflict' | 'invalid'; readonly error: string }
}

/** Flags whose variable is ignored, because container images and hosts use it for something else. */
const notForFlags = new Set(['version'])
/** Checked first, because a configuration file disables all other variables. */
export const CONFIG_FILE_VARIABLE = 'ETCD_CONFIG_FILE'
/** These two have no flag; see `root-password.ts`. */
export const ROOT_PASSWORD_VARIABLE = 'ETCD_ROOT_PASSWORD'
export const ROOT_PASSWORD_FILE_VARIABLE = 'ETCD_ROOT_PASSWORD_FILE'

const claimedNames = [...flagTable.map((row) => row.name), ...ignoredFlags]
  .filter((name) => !notForFlags.has(name))
  .sort()

const WRAPPED = 'the value of an environment variable includes the quotes or spaces around it'

export function variableOf(flagName: string): string {
  return `ETCD_${flagName.toUpperCase().replaceAll('-', '_')}`
}

/**
 * Fills in the flags that are absent from the command line from their `ETCD_*` variables.
 *
 * @param given the flags on the command line; it is a conflict if their variables have other values, even empty ones
 */
export function applyEnvironment(
  values: FlagValues,
  given: ReadonlySet<string>,
  env: Environment,
): EnvironmentResult {
  const notes: Note[] = []
  const used = new Set([ROOT_PASSWORD_VARIABLE, ROOT_PASSWORD_FILE_VARIABLE])
  let invalid: string | undefined
  for (const name of claimedNames) {
    const variable = variableOf(name)
    const row = flagRow(name)
    const written = env[variable] ?? ''
    const bare = withoutWrapping(written)
    // String values keep their quotes: an existing member may already have them in its name or data directory.
    const text = row?.kind === 'string' ? written : bare
    if (given.has(name) && row !== undefined && values.equals(row, text)) used.add(variable)
    if (given.has(name) || text === '') continue
    used.add(variable)
    const shown = row?.secret === true ? REDACTED : withoutAddressPasswords(text)
    if (text !== bare) notes.push(note('warn', WRAPPED, { 'variable-name': variable }))
    try {
      if (row === undefined) notes.push(noLongerSupported(name))
      else values.setText(row, text)
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      invalid = `invalid value ${quote(shown)} for ${variable}: ${error.message}`
      continue
    }
    notes.push(
      note('info', 'recognized and used environment variable', {
        'variable-name': variable,
        'variable-value': shown,
      }),
    )
  }
  for (const [name, replacement] of removedFlags) {
    if (!env[variableOf(name)]) continue
    used.add(variableOf(name))
    invalid = useInstead(variableOf(name), variableOf(replacement))
  }
  const shadowed = new Set([...given].map((name) => variableOf(name)))
  for (const [variable, text] of Object.entries(env)) {
    if (used.has(variable) || text === undefined) continue
    if (shadowed.has(variable)) return { notes, failure: { kind: 'conflict', error: variable } }
    if (variable.startsWith('ETCD_')) {
      notes.push(
        note('warn', 'unrecognized environment variable', {
          'environment-variable': `${variable}=${withoutLikelySecret(variable, text)}`,
          ...hintFor(variable, claimedNames.map(variableOf)),
        }),
      )
    }
  }
  return invalid === undefined ? { notes } : { notes, failure: { kind: 'invalid', error: invalid } }
}

/** Finds a variable whose quotes or line ending lead away from the member's files. A member that has its files there keeps them. */
export function misleadingVariable(
  { dataDir, walDir }: ServerConfig,
  env: Environment,
  disk: Pick<Disk, 'exists'>,
): string | undefined {
  const isWrapped = (variable: string, path: string, suffix = ''): boolean => {
    const text = env[variable] ?? ''
    return text !== withoutWrapping(text) && text + suffix === path
  }
  if (!disk.exists(dataPaths(dataDir).member)) {
    if (isWrapped('ETCD_DATA_DIR', dataDir)) return 'ETCD_DATA_DIR'
    const named = `${withoutWrapping(env['ETCD_NAME'] ?? '')}.etcd`
    if (isWrapped('ETCD_NAME', dataDir, '.etcd') && disk.exists(named)) return 'ETCD_NAME'
  }
  // The member would take its WAL for lost. A new one may start, since the variable means the same at each restart.
  const missesWal =
    isWrapped('ETCD_WAL_DIR', walDir) && !disk.exists(walDir) && disk.exists(withoutWrapping(walDir))
  return missesWal ? 'ETCD_WAL_DIR' : undefined
}

/** Some tools that load env files leave quotes or a Windows line ending in the value. */
export function withoutWrapping(text: string): string {
  return text.trim().replace(/^(["'])(.*)\1$/s, '$2')
}
