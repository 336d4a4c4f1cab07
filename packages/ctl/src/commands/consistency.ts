import { quote } from '@etcd-ts/api'
import type { FlagSet } from '../cli/flags.ts'
import { ExitCode, ExitError } from '../process/exit.ts'

/** Parses `--consistency`. */
export function isSerializable(flags: FlagSet): boolean {
  const consistency = flags.text('consistency')
  if (consistency !== 's' && consistency !== 'l')
    throw new ExitError(ExitCode.BadFeature, `unknown consistency flag ${quote(consistency)}`)
  return consistency === 's'
}
