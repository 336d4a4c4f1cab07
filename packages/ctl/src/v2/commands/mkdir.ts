import type { Command } from '../command.ts'
import { ttlFlag, writeDirectory } from '../key-command.ts'

export const mkdir: Command = {
  name: 'mkdir',
  usage: 'creates a directory that does not exist yet',
  argsUsage: '<key>',
  flags: [ttlFlag],
  run: (invocation) => writeDirectory(invocation, false),
}
