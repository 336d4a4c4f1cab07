import { execFileSync } from 'node:child_process'
import { constants, openSync } from 'node:fs'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { type Scope, freeAfter, makeTempDir } from '@etcd-ts/testkit'

const CALLS = '/^(f(data)?sync|rename(at2?)?)$'

/**
 * Reports the syncs and renames of a process, including LMDB's, before they happen. strace's own `when=` counts each thread and
 * each system call separately, so it only delays the calls here. On a busy machine, a kill may therefore come a call late.
 */
export class CallTracer {
  readonly #pipe: string
  #onCall: ((call: string) => void) | undefined

  constructor(scope: Scope) {
    this.#pipe = join(makeTempDir(scope, 'calls'), 'pipe')
    execFileSync('mkfifo', [this.#pipe])
    const calls = new Socket({ fd: openSync(this.#pipe, constants.O_RDWR), writable: false })
    freeAfter(scope, () => void calls.destroy())
    // A line ends only when its call returns.
    calls.on('data', (text) => {
      for (const [call] of String(text).matchAll(/\w+\(.*/g)) this.#onCall?.(call)
    })
  }

  /** Returns a command that runs `command` with tracing, as the same process. */
  traced(command: readonly string[]): string[] {
    const filters = [`--trace=${CALLS}`, `--inject=${CALLS}:delay_enter=10ms`]
    return ['strace', '-Dfqqy', '--seccomp-bpf', ...filters, '-o', this.#pipe, ...command]
  }

  /** Resolves with the `nth` call from now that matches, such as `fsync(7</data/member>`. */
  before(pattern: RegExp, nth: number): Promise<string> {
    return new Promise((resolve) => {
      this.#onCall = (call) => {
        if (pattern.test(call) && --nth === 0) resolve(call)
      }
    })
  }
}
