import type { Command } from '../command.ts'
import { ttlFlag, writeDirectory } from '../key-command.ts'

export const updatedir: Command = {
  name: 'updatedir',
  usage: 'updates the TTL of a directory',
  argsUsage: '<key> <value>',
  flags: [ttlFlag],
  run: (invocation) => writeDirectory(invocation, true),
}
