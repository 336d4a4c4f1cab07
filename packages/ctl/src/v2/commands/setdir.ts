import type { Command } from '../command.ts'
import { ttlFlag, writeDirectory } from '../key-command.ts'

export const setdir: Command = {
  name: 'setdir',
  usage: 'creates a directory, or replaces a key with one',
  argsUsage: '<key>',
  flags: [ttlFlag],
  run: (invocation) => writeDirectory(invocation, undefined),
}
