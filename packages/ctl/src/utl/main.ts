import { execute } from '../cli/execute.ts'
import { ExitCode, ExitError } from '../process/exit.ts'
import { fileErrorText } from '../process/file-error.ts'
import type { Io } from '../process/io.ts'
import { runProcess } from '../process/run-process.ts'
import { root } from './root.ts'

/** Runs one command of etcdutl. @returns the exit code */
export async function run(args: readonly string[], io: Io): Promise<number> {
  try {
    await execute(root, args, io)
    return ExitCode.Success
  } catch (error) {
    const text = fileErrorText(error)
    if (text !== '') io.err(`Error: ${text}\n`)
    if (!(error instanceof ExitError)) return ExitCode.Error
    if (io.errIsTerminal && error.hint !== undefined) io.err(`${io.program}: ${error.hint}\n`)
    return error.code
  }
}

/** Runs the command line of this process and exits. */
export function main(): Promise<never> {
  return runProcess('etcdutl', run)
}
