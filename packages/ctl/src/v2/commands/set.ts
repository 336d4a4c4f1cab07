import type { Command } from '../command.ts'
import { keysRequest, keyOf, ttlFlag, ttlOf, valueOf } from '../key-command.ts'
import { printResponse } from '../keys-output.ts'
import { writeKey } from '../keys.ts'
import { openClient } from '../open-client.ts'

export const set: Command = {
  name: 'set',
  usage: 'writes a key',
  argsUsage: '<key> <value>',
  description: [
    'Without <value> the value is read from standard input.',
    '',
    "Put '--' before a <value> that starts with '-', so that it is not parsed as a flag:",
    '',
    '$ set -- <key> <value>',
  ].join('\n'),
  flags: [
    ttlFlag,
    { names: ['swap-with-value'], type: 'string', usage: 'only if the key has this value' },
    { names: ['swap-with-index'], type: 'int', usage: 'only if the key has this modified index' },
  ],
  async run(invocation) {
    const { flags, globals, io } = invocation
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const value = await valueOf(invocation)
    const options = {
      ttl: ttlOf(invocation),
      prevValue: flags.text('swap-with-value'),
      prevIndex: flags.integer('swap-with-index'),
    }
    const response = await keysRequest(invocation, (signal) => writeKey(client, key, value, options, signal))
    printResponse(response, globals.text('output'), io)
  },
}
