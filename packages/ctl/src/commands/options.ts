import type { Command } from '../cli/command.ts'
import { flagLines } from '../cli/plain-help.ts'

export const options: Command = {
  name: 'options',
  use: 'options',
  short: 'Lists the global flags',
  run: ({ globals, io }) => {
    io.out(`The following options can be passed to any command:\n\n${flagLines(globals)}`)
    return Promise.resolve()
  },
}
