import type { Command } from '../command.ts'
import { keysRequest, keyOf, ttlFlag, ttlOf, valueOf } from '../key-command.ts'
import { printResponse } from '../keys-output.ts'
import { writeKey } from '../keys.ts'
import { openClient } from '../open-client.ts'

export const update: Command = {
  name: 'update',
  usage: 'updates an existing key',
  argsUsage: '<key> <value>',
  flags: [ttlFlag],
  async run(invocation) {
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const value = await valueOf(invocation)
    const options = { ttl: ttlOf(invocation), prevExist: true }
    const response = await keysRequest(invocation, (signal) => writeKey(client, key, value, options, signal))
    printResponse(response, invocation.globals.text('output'), invocation.io)
  },
}
