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

  /** @throws with the error output, if the output ends without `text` */
  async printed(text: string): Promise<void> {
    await eventually(`"${text}" to be printed`, WAIT_MS, () => {
      return Promise.resolve(this.stdout.includes(text) || this.#child.stdout!.readableEnded || undefined)
    })
    if (!this.stdout.includes(text))
      throw new Error(`etcdctl exited with ${await this.exit} before it printed "${text}": ${this.stderr}`)
  }

  /** Resolves to the exit code. */
  end(signal: NodeJS.Signals): Promise<number | null> {
    this.#child.kill(signal)
    return this.exit
  }
}
