import { quote, withoutLikelySecret } from '@etcd-ts/api'
import { allowsColor, readableLogLine } from '@etcd-ts/platform/terminal'
import type { FlagSet, FlagSpec } from '../cli/flags.ts'
import { ExitCode, ExitError } from '../process/exit.ts'
import type { Io } from '../process/io.ts'

const PREFIX = 'ETCDCTL_'
/** Selects the v2 or v3 API. It is read before any flag is parsed. */
const API_VARIABLE = 'ETCDCTL_API'

export function variableOf(flag: FlagSpec): string {
  return PREFIX + flag.name.toUpperCase().replaceAll('-', '_')
}

export interface EnvironmentOptions {
  /** Variables that the command reads itself. */
  readonly known?: readonly string[]
}

/**
 * Sets the flags whose variables are set. Invalid values are ignored, and unknown variables cause a warning.
 *
 * @throws ExitError if a flag is also on the command line, with another value
 */
export function applyEnvironment(
  flags: FlagSet,
  globals: readonly FlagSpec[],
  io: Io,
  { known = [] }: EnvironmentOptions = {},
): void {
  const byVariable = new Map(globals.map((flag) => [variableOf(flag), flag]))
  for (const [name, value] of Object.entries(io.env)) {
    if (!name.startsWith(PREFIX) || name === API_VARIABLE || known.includes(name)) continue
    const flag = byVariable.get(name)
    if (flag && flags.changed(flag.name)) {
      if (flags.equals(flag.name, value ?? '')) continue
      const text = `conflicting environment variable ${quote(name)} is shadowed by corresponding command-line flag`
      logLine(io, 'fatal', `${text} (either unset environment variable or disable flag)`)
      throw new ExitError(ExitCode.Error, '')
    }
    if (!flag || value === undefined || value === '') {
      logLine(
        io,
        'warn',
        `unrecognized environment variable ${name}=${withoutLikelySecret(name, value ?? '')}`,
      )
    }
  }
  for (const [name, flag] of byVariable) {
    const value = io.env[name]
    if (value === undefined || value === '' || flags.changed(flag.name)) continue
    try {
      flags.set(flag.name, value)
    } catch {
      // etcdctl ignores invalid values
    }
  }
}

/** Writes a log line to stderr in zap's JSON format, or as text if stderr is a terminal. */
export function logLine(
  io: Io,
  level: 'info' | 'warn' | 'error' | 'fatal',
  text: string,
  fields: object = {},
): void {
  const json = JSON.stringify({
    level,
    ts: new Date().toISOString(),
    caller: io.program,
    msg: text,
    ...fields,
  })
  io.err(io.errIsTerminal ? readableLogLine(json, allowsColor(io.env)) : `${json}\n`)
}
