import { textOf } from '@etcd-ts/api'
import { keepStreamFlags } from '@etcd-ts/platform/standard-streams'
import { ExitCode } from './exit.ts'
import type { Io } from './io.ts'
import { ProcessIo } from './process-io.ts'

/** Calls `run` and exits with the code that it returns, which also closes all connections. */
export async function runProcess(
  program: string,
  run: (args: readonly string[], io: Io) => Promise<number>,
): Promise<never> {
  keepStreamFlags()
  const args = await rawArguments(process.argv.slice(2))
  const io = new ProcessIo(program)
  const code = await run(args, io)
  await io.flush()
  if (code !== ExitCode.Success || !io.hasLostOutput) process.exit(code)
  io.err('Error: the output is incomplete: it could not be written, or its reader was too slow\n')
  process.exit(ExitCode.Error)
}

/**
 * Returns the arguments without loss. Node decodes them as UTF-8 and replaces all other bytes; if that has happened, Linux
 * still has the original command line.
 */
async function rawArguments(args: readonly string[]): Promise<string[]> {
  if (!args.some((arg) => arg.includes('\ufffd'))) return [...args]
  const { readFile } = await import('node:fs/promises')
  let line: Buffer
  try {
    line = await readFile('/proc/self/cmdline')
  } catch {
    return [...args] // no /proc on this system, so the original bytes are lost
  }
  const raw = textOf(line).split('\0').slice(0, -1)
  return raw.slice(raw.length - args.length)
}
