/**
 * An isolated host on which the default ports are free: a network and a mount namespace with only a loopback
 * interface and a private hosts file. Needs root, util-linux and iproute2.
 */
import { execFile, spawn, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Scope, findProgram, freeAfter, makeTempDir } from '@etcd-ts/testkit'
import { type Finished, HostProgram, environment } from './three-hosts.ts'

/** The prerequisite of `PrivateHost` that this machine lacks, or undefined. */
export function missingForPrivateHost(): string | undefined {
  const program = ['unshare', 'nsenter', 'ip'].find((name) => findProgram(name) === undefined)
  if (program !== undefined) return program
  const { status } = spawnSync('unshare', ['--mount', '--net', 'true'])
  return status === 0 ? undefined : 'the right to make namespaces (root)'
}

export interface PrivateHostOptions {
  /** The content of /etc/hosts. */
  readonly hosts: string
  /** Whether the host has the address ::1. */
  readonly ipv6: boolean
  /** The directory that is searched first for commands. */
  readonly programs: string
  /** The working directory of commands. Default: an empty one. */
  readonly directory?: string
  /** The user and group of commands. Default: root. */
  readonly userId?: number
}

export class PrivateHost {
  readonly #scope: Scope
  readonly #enter: readonly string[]
  readonly #env: Record<string, string>

  private constructor(scope: Scope, enter: readonly string[], env: Record<string, string>) {
    this.#scope = scope
    this.#enter = enter
    this.#env = env
  }

  /** Creates a host, which is removed with its processes when `scope` ends. */
  static async make(scope: Scope, options: PrivateHostOptions): Promise<PrivateHost> {
    const own = makeTempDir(scope, 'host')
    const { hosts, ipv6, programs, directory = own, userId = 0 } = options
    writeFileSync(join(own, 'hosts'), hosts)
    const steps = [
      'mount --bind "$0" /etc/hosts',
      'ip link set lo up',
      ...(ipv6 ? [] : ['ip addr del ::1/128 dev lo']),
      'echo ready',
      // Keeps the namespaces alive, but no longer than this process.
      'exec cat',
    ]
    const child = spawn('unshare', ['--mount', '--net', 'sh', '-c', steps.join(' && '), join(own, 'hosts')])
    const holder = new HostProgram(child)
    freeAfter(scope, () => holder.kill())
    await holder.log.waitFor(/ready/)
    const enter = [`--target=${child.pid}`, '--mount', '--net', `--setuid=${userId}`, `--setgid=${userId}`]
    return new PrivateHost(scope, [...enter, 'env', `--chdir=${directory}`], environment(programs))
  }

  /** Starts a command, which may be preceded by `NAME=value` assignments. */
  start(...words: readonly string[]): HostProgram {
    const program = new HostProgram(spawn('nsenter', [...this.#enter, ...words], { env: this.#env }))
    freeAfter(this.#scope, () => program.kill())
    return program
  }

  /** Like `start`, but waits for the command to exit. */
  run(...words: readonly string[]): Promise<Finished> {
    return new Promise((resolve) => {
      const options = { env: this.#env, timeout: 120_000 }
      const child = execFile('nsenter', [...this.#enter, ...words], options, (_, stdout, stderr) =>
        resolve({ code: child.exitCode, stdout, stderr }),
      )
    })
  }
}
