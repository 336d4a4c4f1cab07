import { execute } from './cli/execute.ts'
import { root } from './commands/root.ts'
import { ExitCode, ExitError } from './process/exit.ts'
import type { Io } from './process/io.ts'
import { runProcess } from './process/run-process.ts'

/** Runs one command. @returns the exit code */
export async function run(args: readonly string[], io: Io): Promise<number> {
  const api = io.env['ETCDCTL_API'] ?? ''
  if (api === '2') return (await import('./v2/main.ts')).runV2(args, io)
  if (api !== '' && api !== '3') {
    io.err(`unsupported API version ${api}\n`)
    return ExitCode.Error
  }
  const hints = io.errIsTerminal ? new (await import('./hints/hints.ts')).Hints(io) : undefined
  try {
    await execute(root, args, io, hints)
    return ExitCode.Success
  } catch (error) {
    const code = await fail(error, io)
    await hints?.explain(error)
    return code
  } finally {
    // A command that has opened a client was valid: `user grant` also abbreviates `user grant-role`.
    if (hints?.hasClient === false) (await import('./commands/v2-commands.ts')).explainV2(args, hints)
  }
}

async function fail(error: unknown, io: Io): Promise<number> {
  if (error instanceof ExitError) {
    if (error.message !== '') io.err(`Error: ${error.message}\n`)
    return error.code
  }
  const { callErrorText } = await import('./connection/call-error.ts')
  io.err(`Error: ${callErrorText(error)}\n`)
  return ExitCode.Error
}

/** Runs the command line of this process and exits. */
export function main(): Promise<never> {
  return runProcess('etcdctl', run)
}
