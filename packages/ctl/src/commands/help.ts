import { find, helpOf } from '../cli/execute.ts'
import type { Command } from '../cli/command.ts'

export const help: Command = {
  name: 'help',
  use: 'help [command]',
  argumentsMax: Infinity,
  short: 'Shows help about a command',
  long: '`help COMMAND` is the same as `COMMAND --help`.',
  async run({ args, root, io }) {
    const found = await find(root, args).catch(() => undefined)
    if (!found) io.err(`Unknown help topic [${args.map((arg) => `\`${arg}\``).join(' ')}]\n`)
    io.out(await helpOf(found?.path ?? [root]))
  },
}
