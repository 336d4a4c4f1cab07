/** Rejects the flags and variables that ask for a restriction, and that the member would ignore. */
import { hasTlsUrl } from './certificate-restrictions.ts'
import { ConfigError } from './diagnostics.ts'
import { type Environment, variableOf, withoutWrapping } from './environment.ts'
import { flagTable } from './flag-table.ts'
import { filePlaceOf, readFlagValue, spelledForFlag } from './flag-types.ts'
import type { FlagValues, KnownRow } from './flag-values.ts'
import { meantFlag } from './meant-flag.ts'
import { isLostRestriction } from './restrictions.ts'

/** A configuration file replaces all flags and variables. @throws ConfigError */
export function checkBesideFile(path: string, file: FlagValues, flags: FlagValues, env: Environment): void {
  const reject = (name: string, row: KnownRow): never => {
    throw new ConfigError(
      `${name} would restrict access, but is ignored beside a configuration file; ` +
        `set ${filePlaceOf(row)} in ${path} instead, or remove ${name}`,
    )
  }
  for (const row of flagTable) {
    const read = () => (flags.isGiven(row.name) ? flags.get(row.name) : undefined)
    if (isLostRestriction({ row, read }, file)) reject(`--${row.name}`, row)
  }
  const lost = lostVariable(file, env)
  if (lost !== undefined) reject(lost.variable, lost.row)
}

/** Call it once the known variables have been applied to `values`. @throws ConfigError */
export function checkUnknownVariables(values: FlagValues, env: Environment): void {
  const lost = lostVariable(values, env)
  if (lost === undefined) return
  const effect = lost.row.name === 'trusted-ca-file' ? ' to require a certificate of every client' : ''
  throw new ConfigError(
    `${lost.variable} would restrict access, but is not a variable of etcd; ` +
      `set ${variableOf(lost.row.name)} instead${effect}, or unset ${lost.variable}`,
  )
}

function lostVariable(
  effective: FlagValues,
  env: Environment,
): { readonly variable: string; readonly row: KnownRow } | undefined {
  for (const [variable, written = ''] of Object.entries(env)) {
    if (!variable.startsWith('ETCD_') || withoutWrapping(written) === '') continue
    // Bitnami's image reads any variable from the file that its name with _FILE points to.
    const meant = meantFlag(variable) ?? meantFlag(variable.replace(/_FILE$/, ''))
    if (meant === undefined) continue
    const { row } = meant
    // Scripts keep the CA of their clients in ETCD_CA_FILE, which was this flag's variable up to etcd 3.3.
    if (
      row.name === 'trusted-ca-file' &&
      variable !== variableOf(row.name) &&
      !hasTlsUrl(effective, 'client')
    )
      continue
    const text = row.kind === 'string' ? written : spelledForFlag(row.kind, withoutWrapping(written))
    if (isLostRestriction({ ...meant, read: () => readFlagValue(row, text) }, effective))
      return { variable, row }
  }
  return undefined
}
