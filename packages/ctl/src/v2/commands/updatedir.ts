import type { Command } from '../command.ts'
import { ttlFlag } from '../key-command.ts'
import { writeDirectory } from '../write-directory.ts'

export const updatedir: Command = {
  name: 'updatedir',
  usage: 'updates the TTL of a directory',
  argsUsage: '<key> <value>',
  flags: [ttlFlag],
  run: (invocation) => writeDirectory(invocation, true),
}
