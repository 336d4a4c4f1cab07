/** Commands and cleanup in the process of one run, which has its own network, mount and PID namespaces. */
import { type ChildProcess, type StdioOptions, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'

export type Command = readonly string[]

/** Runs `cleanup` when this process exits, before those that were registered earlier. */
export function atExit(cleanup: () => void): void {
  process.prependOnceListener('exit', cleanup)
}

/** Resolves when each run beside this one has called it too, or has exited. */
export async function waitForOtherRuns(): Promise<void> {
  process.send!('ready')
  await once(process, 'message')
}

/** @returns the standard output */
export async function execute([program, ...args]: Command): Promise<string> {
  return (await promisify(execFile)(program!, args)).stdout
}

/** Runs lines of shell until one fails. */
export const shell = (...lines: string[]): Promise<string> => execute(['sh', '-ec', lines.join('\n')])

export function launch([program, ...args]: Command, stdio: StdioOptions): ChildProcess {
  const child = spawn(program!, args, { stdio })
  atExit(() => child.kill('SIGKILL'))
  return child
}

export const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  )
