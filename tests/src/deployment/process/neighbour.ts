import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  OutputLog,
  type Scope,
  cleanEnvironment,
  findProgram,
  freeAfter,
  repositoryRoot,
  skipWithout,
} from '@etcd-ts/testkit'

const PARENT = join(repositoryRoot, 'tests', 'src', 'deployment', 'process', 'parent.py')
const python = findProgram('python3')
export const WAIT = { timeoutMs: 120_000 }
export const skipWithoutNeighbour =
  process.platform === 'linux' ? (skipWithout(python, 'python3') ?? false) : 'needs /proc'

export interface Surroundings {
  /** A foreign pipe is one that belongs to another user. Default: `pipe` */
  readonly kind?: 'pipe' | 'foreign pipe' | 'socket' | 'terminal'
  /** `stalled` is blocking, and takes no output from the start. Default: `blocking` */
  readonly mode?: 'blocking' | 'non-blocking' | 'stalled'
  readonly env?: Readonly<Record<string, string>>
}

/** A program that shares its standard streams with its parent, `parent.py`. Node cannot create pipes or read a terminal's settings. */
export class Neighbour {
  /** Standard output and standard error. */
  readonly output = new OutputLog()
  readonly #reports = new OutputLog()
  readonly #parent: ChildProcessWithoutNullStreams

  constructor(scope: Scope, command: readonly string[], surroundings: Surroundings = {}) {
    const { kind = 'pipe', mode = 'blocking', env } = surroundings
    this.#parent = spawn(python!, [PARENT, kind, mode, ...command], {
      env: { ...cleanEnvironment(), ...env },
    })
    this.#reports.follow(this.#parent.stdout)
    this.output.follow(this.#parent.stderr)
    const closed = once(this.#parent, 'close')
    freeAfter(scope, async () => {
      this.#parent.stdin.end()
      await closed
    })
  }

  /** The flags and terminal settings before the program's start. */
  initialState(): Promise<string> {
    return this.#report('state')
  }

  /** @param request see `parent.py` @returns the flags and terminal settings afterwards */
  ask(request: 'look' | 'change' | 'stall' | 'resume' | 'close' | `type ${string}`): Promise<string> {
    const state = this.#report('state', this.#reports.lines.length)
    this.#parent.stdin.write(`${request}\n`)
    return state
  }

  async pid(): Promise<number> {
    return Number(await this.#report('pid'))
  }

  async signal(signal: NodeJS.Signals | number): Promise<void> {
    process.kill(await this.pid(), signal)
  }

  /** The signals in a field of /proc/PID/status, with bit 0 for signal 1. */
  async signalMask(field: 'SigCgt' | 'ShdPnd'): Promise<bigint> {
    const status = readFileSync(`/proc/${await this.pid()}/status`, 'latin1')
    return BigInt(`0x${new RegExp(`^${field}:\\s+(\\w+)`, 'm').exec(status)![1]}`)
  }

  /** The exit code, or the negated number of the signal. */
  async exit(): Promise<number> {
    return Number(await this.#report('exit'))
  }

  async #report(name: string, from = 0): Promise<string> {
    return (await this.#reports.waitFor(new RegExp(`^${name} `), { ...WAIT, from })).slice(name.length + 1)
  }
}
