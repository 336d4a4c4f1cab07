import { spawn } from 'node:child_process'
import {
  OutputLog,
  type Scope,
  cleanEnvironment,
  findProgram,
  freeAfter,
  skipWithout,
} from '@etcd-ts/testkit'

const python = findProgram('python3')
export const skipWithoutTerminal =
  process.platform === 'linux'
    ? (skipWithout(python, 'python3') ?? false)
    : 'the pty.spawn of Python 3.9, which macOS ships, returns only on Linux'

const SPAWN = 'import os, pty, sys; sys.exit(os.WEXITSTATUS(pty.spawn(sys.argv[1:])))'

export interface Terminal {
  readonly screen: OutputLog
  /** The exit code. */
  readonly exited: Promise<number | null>
  /** Types Ctrl-C, and waits for the program to exit. */
  interrupt(): Promise<unknown>
}

/** Runs a command with a pseudo-terminal as its standard streams. */
export function inTerminal(
  scope: Scope,
  command: readonly string[],
  env: Record<string, string> = {},
): Terminal {
  const child = spawn(python!, ['-c', SPAWN, ...command], {
    env: { ...cleanEnvironment(), HOME: process.env['HOME'], ...env },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const screen = new OutputLog()
  screen.follow(child.stdout)
  child.stdin.on('error', () => undefined) // the program may have exited already
  const exited = new Promise<number | null>((resolve) => child.on('close', resolve))
  void exited.then(() => screen.end('the program has exited'))
  const interrupt = (): Promise<unknown> => {
    child.stdin.write('\x03')
    return exited
  }
  freeAfter(scope, async () => void (await interrupt()))
  return { screen, exited, interrupt }
}
