import { interruption } from '../../process/interruption.ts'
import type { Command } from '../command.ts'
import { afterIndexFlag, keyOf, recursiveFlag, serverError } from '../key-command.ts'
import { printResponse } from '../keys-output.ts'
import { watchKey } from '../keys.ts'
import { openClient } from '../open-client.ts'

export const watch: Command = {
  name: 'watch',
  usage: 'watches a key for changes',
  argsUsage: '<key>',
  flags: [
    { names: ['forever', 'f'], type: 'bool', usage: 'continue after the first change until interrupted' },
    afterIndexFlag,
    recursiveFlag,
  ],
  async run(invocation) {
    const { flags, globals, io } = invocation
    const client = await openClient(invocation)
    const key = keyOf(invocation)
    const interrupted = interruption(['SIGINT'])
    const recursive = flags.bool('recursive')
    const options = { recursive, afterIndex: flags.integer('after-index') }
    try {
      for await (const change of watchKey(client, key, options, interrupted)) {
        if (change.node.dir) continue
        if (recursive) io.out(`[${change.action}] ${change.node.key}\n`)
        printResponse(change, globals.text('output'), io)
        if (!flags.bool('forever')) return
        // Apply backpressure if stdout is read slowly.
        await io.flush()
      }
    } catch (error) {
      if (!interrupted.aborted) serverError(error)
    }
  },
}
