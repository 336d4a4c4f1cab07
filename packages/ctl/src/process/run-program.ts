/** Runs the child processes of `lock`, `watch` and `exec-watch`. */
import { type ChildProcess, spawn } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { join } from 'node:path'
import { systemTexts } from '@etcd-ts/platform/error-texts'
import { isHangupIgnored } from '@etcd-ts/platform/hangup'
import type { Io } from './io.ts'

/** Go's descriptions of fatal signals. */
const SIGNALS: Readonly<Record<string, string>> = {
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGQUIT: 'quit',
  SIGILL: 'illegal instruction',
  SIGTRAP: 'trace/breakpoint trap',
  SIGABRT: 'aborted',
  SIGBUS: 'bus error',
  SIGFPE: 'floating point exception',
  SIGKILL: 'killed',
  SIGUSR1: 'user defined signal 1',
  SIGSEGV: 'segmentation fault',
  SIGUSR2: 'user defined signal 2',
  SIGPIPE: 'broken pipe',
  SIGALRM: 'alarm clock',
  SIGTERM: 'terminated',
}

export interface ProgramFailure {
  /** The message that etcdctl prints. */
  readonly text: string
  /** The program's exit code; 255 after a signal, 1 if it could not be started. */
  readonly exitCode: number
  readonly started: boolean
}

/** The child inherits stdout, stderr and the environment, plus `variables`, but no stdin. Undefined on success. */
export async function runProgram(
  words: readonly string[],
  variables: Readonly<Record<string, string>>,
  io: Io,
  onStarted?: (pid: number) => void,
): Promise<ProgramFailure | undefined> {
  const [program = '', ...args] = words
  if (program === '') return { text: 'exec: no command', exitCode: 1, started: false }
  const env = { ...io.env, ...variables }
  // The variable selects the API of this process and must not leak to the child.
  delete env['ETCDCTL_API']
  return new Promise((resolve) => {
    const onError = (error: NodeJS.ErrnoException): void => {
      resolve({ text: spawnFailure(program, env['PATH'], error), exitCode: 1, started: false })
    }
    let child: ChildProcess
    try {
      child = spawn(...keepingNohup(program, args, env['PATH']), {
        stdio: ['ignore', 'inherit', 'inherit'],
        env,
      })
    } catch (error) {
      onError(error as NodeJS.ErrnoException) // Node throws some spawn errors instead of emitting them
      return
    }
    if (child.pid !== undefined) onStarted?.(child.pid)
    child.on('error', onError)
    child.on('exit', (code, signal) => {
      const started = true
      if (signal !== null) resolve({ text: `signal: ${SIGNALS[signal] ?? signal}`, exitCode: 255, started })
      else resolve(code === 0 ? undefined : { text: `exit status ${code}`, exitCode: code ?? 1, started })
    })
  })
}

/** Node resets the signals of a child process, so under `nohup` a shell has to ignore SIGHUP again. */
function keepingNohup(program: string, args: string[], dirs: string | undefined): [string, string[]] {
  // A missing program is left to `spawn`, because the shell's failure would look like the program's own.
  if (!isHangupIgnored() || find(program, dirs) === undefined) return [program, args]
  return ['/bin/sh', ['-c', 'trap "" HUP; exec "$@"', 'sh', program, ...args]]
}

function spawnFailure(
  program: string,
  dirs: string | undefined,
  { code = '', message }: NodeJS.ErrnoException,
): string {
  const path = program.includes('/') ? program : find(program, dirs)
  if (path === undefined) return `exec: "${program}": executable file not found in $PATH`
  return `fork/exec ${path}: ${systemTexts[code] ?? message}`
}

function find(program: string, dirs = ''): string | undefined {
  const isExecutable = (path: string): boolean => {
    try {
      accessSync(path, constants.X_OK)
      return true
    } catch {
      return false
    }
  }
  const paths = program.includes('/') ? [program] : dirs.split(':').map((dir) => join(dir, program))
  return paths.find(isExecutable)
}
