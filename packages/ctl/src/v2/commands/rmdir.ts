import type { Command } from '../command.ts'
import { removeKey } from '../key-command.ts'

export const rmdir: Command = {
  name: 'rmdir',
  usage: 'deletes a key or an empty directory',
  argsUsage: '<key>',
  run: (invocation) => removeKey(invocation, { dir: true, recursive: false }),
}
