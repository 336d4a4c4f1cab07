import type { Io } from './io.ts'
import { ProcessIo } from './process-io.ts'
import { rawArguments } from './raw-arguments.ts'

/**
 * Runs the command line of this process and exits, which also closes all connections.
 *
 * @param run runs one command and returns its exit code
 */
export async function runProcess(
  program: string,
  run: (args: readonly string[], io: Io) => Promise<number>,
): Promise<never> {
  const args = await rawArguments(process.argv.slice(2))
  const io = new ProcessIo(program)
  const code = await run(args, io)
  await io.flush()
  process.exit(code)
}
