import { execFile } from 'node:child_process'
import { shellWord } from '@etcd-ts/api'
import { repositoryRoot } from '@etcd-ts/testkit'

/** A program's exit status and output. */
export interface ToolRun {
  readonly code: number
  readonly stdout: string
  /** Excludes log lines. */
  readonly stderr: string
}

const OUTPUT_BYTES_MAX = 64 * 1024 * 1024

/** Runs a program to completion without blocking the test's event loop. */
export function runTool(command: readonly string[], ...args: readonly string[]): Promise<ToolRun> {
  const [program = '', ...words] = command
  return new Promise((resolve) => {
    const options = { maxBuffer: OUTPUT_BYTES_MAX, env: { ...process.env, ETCDCTL_API: '3' } }
    execFile(program, [...words, ...args], options, (error, stdout, stderr) => {
      const code = error === null ? 0 : Number(error.code ?? -1)
      resolve({ code, stdout, stderr: stderr.replace(/^(\{"level":|20\d\d-).*\n/gm, '') })
    })
  })
}

/** Runs a program that must succeed. @returns its standard output */
export async function runWell(command: readonly string[], ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runTool(command, ...args)
  if (code !== 0) throw new Error(`${args.join(' ')}: exit code ${code}\n${stderr}`)
  return stdout
}

/** Runs a line in bash, in `directory` and with our programs on the PATH. With a socket as its input, bash would read ~/.bashrc. */
export function paste(line: string, directory: string): Promise<ToolRun> {
  return runTool(
    ['bash', '--norc', '-c'],
    `cd ${shellWord(directory)}; PATH=${shellWord(repositoryRoot)}/bin:$PATH\n${line}`,
  )
}
