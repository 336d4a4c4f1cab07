import { messageOf } from '@etcd-ts/platform/error-texts'
import { runProgram } from '../../process/run-program.ts'
import { interruption } from '../../process/interruption.ts'
import type { Command } from '../command.ts'
import { ExitCode, Failure, failed } from '../failure.ts'
import { afterIndexFlag, recursiveFlag, serverError } from '../key-command.ts'
import { watchKey, type KeysResponse } from '../keys.ts'
import { openClient } from '../open-client.ts'

export const execWatch: Command = {
  name: 'exec-watch',
  usage: 'watches a key and runs a command on each change',
  argsUsage: '<key> <command> [args...]',
  flags: [afterIndexFlag, recursiveFlag],
  async run(invocation) {
    const { args, flags, io } = invocation
    const client = await openClient(invocation)
    const { key, program } = wordsOf(args)
    const stop = new AbortController()
    const interrupted = interruption(['SIGINT'])
    interrupted.addEventListener('abort', () => stop.abort())
    await io.queueOutput?.(interrupted)
    let notStarted: string | undefined
    const abort = (text: string): void => {
      notStarted ??= text
      stop.abort()
    }
    const options = { recursive: flags.bool('recursive'), afterIndex: flags.integer('after-index') }
    try {
      for await (const change of watchKey(client, key, options, stop.signal)) {
        if (change.node.dir) {
          io.err(`Ignored dir ${change.node.key} change\n`)
          continue
        }
        // The command runs concurrently with later events, and its exit status is ignored.
        runProgram(program, variablesOf(change), io).then(
          (failure) => failure?.started === false && abort(failure.text),
          (error: unknown) => abort(messageOf(error)),
        )
      }
    } catch (error) {
      if (!stop.signal.aborted) serverError(error)
    }
    if (notStarted === undefined) return
    io.err(notStarted)
    throw new Failure(ExitCode.BadArguments, '')
  },
}

/**
 * Splits the arguments into key and command. The key comes first if they contain `--`, which flag parsing leaves in
 * place only when flags are given. Otherwise it comes last.
 *
 * @throws Failure
 */
function wordsOf(args: readonly string[]): { readonly key: string; readonly program: readonly string[] } {
  if (args.length < 2) throw failed(ExitCode.BadArguments, 'key and command to exec required')
  if (args.indexOf('--', 1) > 0) return { key: args[0]!, program: args.slice(2) }
  return { key: args.at(-1)!, program: args.slice(0, -1) }
}

function variablesOf({ action, node }: KeysResponse): Record<string, string> {
  return {
    ETCD_WATCH_ACTION: action,
    ETCD_WATCH_KEY: node.key,
    ETCD_WATCH_VALUE: node.value,
    ETCD_WATCH_MODIFIED_INDEX: String(node.modifiedIndex),
  }
}
