import type { Invocation } from '../../cli/command.ts'
import type { FlagSpec } from '../../cli/flags.ts'
import { badArguments } from '../../process/exit.ts'

export const interactiveFlag: FlagSpec = {
  name: 'interactive',
  type: 'bool',
  default: 'true',
  usage: 'prompt for the password, twice; false: read it from standard input, once',
}

/** Reads from a prompt or from standard input, depending on `--interactive`. @throws ExitError */
export async function readNewPassword({ flags, io }: Invocation, user: string): Promise<string> {
  // Trimmed, like a password typed at a prompt.
  if (!flags.bool('interactive')) return ((await io.readLine()) ?? '').trim()
  const password = await io.readSecret(`Password of ${user}: `)
  if (password === '') throw badArguments('empty password')
  const repeated = await io.readSecret(`Type password of ${user} again for confirmation: `)
  if (repeated !== password) throw badArguments('given passwords are different')
  return password
}
