import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { type Scope, eventually, freeAfter } from '@etcd-ts/testkit'

const WAIT_MS = 120_000

/** A running etcdctl, which is killed when the test ends. */
export class RunningCtl {
  stdout = ''
  stderr = ''
  readonly exit: Promise<number | null>
  readonly #child: ChildProcess

  constructor(scope: Scope, command: readonly string[], args: readonly string[]) {
    const [program = '', ...words] = command
    this.#child = spawn(program, [...words, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
    this.#child.stdout!.on('data', (chunk: Buffer) => (this.stdout += chunk.toString('latin1')))
    this.#child.stderr!.on('data', (chunk: Buffer) => (this.stderr += chunk.toString('latin1')))
    this.exit = new Promise((resolve) => {
      this.#child.on('close', resolve)
    })
    // It must have exited before its directories are removed. Its children may keep the pipes open.
    freeAfter(scope, async () => {
      if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit')
    })
  }

  get pid(): number {
    return this.#child.pid!
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  printed(text: string): Promise<true> {
    return eventually(`"${text}" to be printed`, WAIT_MS, () => {
      return Promise.resolve(this.stdout.includes(text) || undefined)
    })
  }

  /** Resolves to the exit code. */
  end(signal: NodeJS.Signals): Promise<number | null> {
    this.#child.kill(signal)
    return this.exit
  }
}
