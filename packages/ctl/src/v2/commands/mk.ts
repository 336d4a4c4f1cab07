import type { Command } from '../command.ts'
import { keysRequest, keyOf, ttlFlag, ttlOf, valueOf } from '../key-command.ts'
import { printResponse } from '../keys-output.ts'
import { createInOrder, writeKey } from '../keys.ts'
import { openClient } from '../open-client.ts'

export const mk: Command = {
  name: 'mk',
  usage: 'creates a key; fails if it exists',
  argsUsage: '<key> <value>',
  flags: [
    { names: ['in-order'], type: 'bool', usage: 'create an in-order key in the directory <key>' },
    ttlFlag,
  ],
  async run(invocation) {
    const { flags, globals, io } = invocation
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const value = await valueOf(invocation)
    const ttl = ttlOf(invocation)
    const response = await keysRequest(invocation, (signal) =>
      flags.bool('in-order')
        ? createInOrder(client, key, value, ttl, signal)
        : writeKey(client, key, value, { ttl, prevExist: false }, signal),
    )
    printResponse(response, globals.text('output'), io)
  },
}
