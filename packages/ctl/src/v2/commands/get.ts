import type { Command } from '../command.ts'
import { ExitCode, Failure } from '../failure.ts'
import { keysRequest, keyOf, quorumFlag, sortFlag } from '../key-command.ts'
import { printResponse } from '../keys-output.ts'
import { readKey } from '../keys.ts'
import { openClient } from '../open-client.ts'

export const get: Command = {
  name: 'get',
  usage: 'reads a key',
  argsUsage: '<key>',
  flags: [sortFlag, quorumFlag],
  async run(invocation) {
    const { flags, globals, io } = invocation
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const options = { recursive: false, sorted: flags.bool('sort'), quorum: flags.bool('quorum') }
    const response = await keysRequest(invocation, (signal) => readKey(client, key, options, signal))
    if (response.node.dir) throw new Failure(ExitCode.BadArguments, `${response.node.key}: is a directory`)
    printResponse(response, globals.text('output'), io)
  },
}
