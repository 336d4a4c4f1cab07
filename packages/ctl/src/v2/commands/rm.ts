import type { Command } from '../command.ts'
import { removeKey, recursiveFlag } from '../key-command.ts'

export const rm: Command = {
  name: 'rm',
  usage: 'deletes a key or a directory',
  argsUsage: '<key>',
  flags: [
    { names: ['dir'], type: 'bool', usage: 'delete a key or an empty directory' },
    recursiveFlag,
    { names: ['with-value'], type: 'string', usage: 'only if the key has this value' },
    { names: ['with-index'], type: 'int', usage: 'only if the key has this modified index' },
  ],
  run: (invocation) =>
    removeKey(invocation, {
      dir: invocation.flags.bool('dir'),
      recursive: invocation.flags.bool('recursive'),
      prevValue: invocation.flags.text('with-value'),
      prevIndex: invocation.flags.integer('with-index'),
    }),
}
