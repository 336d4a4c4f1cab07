/**
 * Simulated hosts on one machine: network namespaces with their own address, default route and /etc/hosts, joined by a switch
 * in another namespace and separate from the machine's own network. Needs root and iproute2.
 */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, delimiter } from 'node:path'
import {
  OutputLog,
  type Scope,
  cleanEnvironment,
  findProgram,
  freeAfter,
  makeTempDir,
} from '@etcd-ts/testkit'

const PREFIX = 'etcd-ts-net'
const ADDRESSES = '10.213.7.'

const running = new Set<ChildProcess>()
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})

/** The exit code and the output of a program. */
export interface Finished {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** The reason why `makeHosts` cannot work on this machine, or undefined. */
export function missingForHosts(): string | undefined {
  const ip = findProgram('ip')
  if (ip === undefined) return 'ip (iproute2)'
  if (process.getuid?.() !== 0) return 'the right to make network namespaces (root)'
  try {
    const name = `${PREFIX}-${process.pid}-probe`
    execFileSync(ip, ['netns', 'add', name], { stdio: 'pipe' })
    execFileSync(ip, ['netns', 'del', name], { stdio: 'pipe' })
    return undefined
  } catch {
    return 'the right to make network namespaces'
  }
}

/** Creates one host per name. All are removed when `scope` ends. */
export function makeHosts(scope: Scope, names: readonly string[]): Host[] {
  const ip = findProgram('ip') ?? 'ip'
  removeAbandoned(ip)
  const prefix = `${PREFIX}-${process.pid}`
  const hub = `${prefix}-switch`
  addNamespace(scope, ip, hub)
  run(ip, hub, 'link add hub type bridge')
  run(ip, hub, 'link set hub up')
  const table = names.map((name, i) => `${ADDRESSES}${i + 1} ${name}\n`).join('')
  return names.map((name, i) => {
    const namespace = `${prefix}-${name}`
    addNamespace(scope, ip, namespace)
    const port = `port${i + 1}`
    run(ip, hub, `link add ${port} type veth peer name eth0 netns ${namespace}`)
    run(ip, hub, `link set ${port} master hub up`)
    run(ip, namespace, 'link set lo up')
    run(ip, namespace, `addr add ${ADDRESSES}${i + 1}/24 dev eth0`)
    run(ip, namespace, 'link set eth0 up')
    // The gateway does not exist, but a host needs a default route to find its own address.
    run(ip, namespace, `route add default via ${ADDRESSES}254`)
    const folder = `/etc/netns/${namespace}` // `ip netns exec` mounts what is in it over /etc
    mkdirSync(folder, { recursive: true })
    freeAfter(scope, () => rmSync(folder, { recursive: true, force: true }))
    writeFileSync(`${folder}/hosts`, `127.0.0.1 localhost\n${table}`)
    return new Host({
      ip,
      name,
      address: `${ADDRESSES}${i + 1}`,
      namespace,
      hub,
      port,
      folder: makeTempDir(scope, name),
    })
  })
}

function run(ip: string, namespace: string, words: string): void {
  execFileSync(ip, ['-n', namespace, ...words.split(' ')], { stdio: 'pipe' })
}

function addNamespace(scope: Scope, ip: string, name: string): void {
  execFileSync(ip, ['netns', 'add', name], { stdio: 'pipe' })
  freeAfter(scope, () => {
    execFileSync(ip, ['netns', 'del', name], { stdio: 'pipe' })
  })
}

/** Removes the hosts of test runs that were killed. */
function removeAbandoned(ip: string): void {
  const list = execFileSync(ip, ['netns', 'list'], { encoding: 'utf8' })
  for (const [, name = '', pid = ''] of list.matchAll(new RegExp(`^(${PREFIX}-(\\d+)-\\S+)`, 'gm'))) {
    try {
      process.kill(Number(pid), 0)
    } catch {
      execFileSync(ip, ['netns', 'del', name], { stdio: 'pipe' })
      rmSync(`/etc/netns/${name}`, { recursive: true, force: true })
    }
  }
}

interface Place {
  readonly ip: string
  readonly name: string
  readonly address: string
  readonly namespace: string
  readonly hub: string
  /** The host's interface on the switch. */
  readonly port: string
  /** The working directory of its programs. */
  readonly folder: string
}

export class Host {
  readonly name: string
  readonly address: string
  readonly #place: Place

  constructor(place: Place) {
    this.name = place.name
    this.address = place.address
    this.#place = place
  }

  /** Starts a command, searching `folder` first. It is killed when `scope` ends. */
  start(scope: Scope, folder: string, words: readonly string[]): HostProgram {
    const { ip, namespace } = this.#place
    const child = spawn(ip, ['netns', 'exec', namespace, ...words], {
      cwd: this.#place.folder,
      env: environment(folder),
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    const program = new HostProgram(child)
    freeAfter(scope, () => program.kill())
    return program
  }

  /** Runs a command, and waits for it to exit. */
  run(folder: string, words: readonly string[]): Promise<Finished> {
    const { ip, namespace } = this.#place
    const options = { cwd: this.#place.folder, env: environment(folder), timeout: 30_000 }
    return new Promise((resolve) => {
      const child = execFile(ip, ['netns', 'exec', namespace, ...words], options, (_, stdout, stderr) => {
        running.delete(child)
        resolve({ code: child.exitCode, stdout, stderr })
      })
      running.add(child)
    })
  }

  /** Disconnects the host from the network. */
  unplug(): void {
    run(this.#place.ip, this.#place.hub, `link set ${this.#place.port} down`)
  }

  plug(): void {
    run(this.#place.ip, this.#place.hub, `link set ${this.#place.port} up`)
  }
}

export class HostProgram {
  readonly log = new OutputLog()
  readonly #child: ChildProcess
  readonly #ended: Promise<unknown>

  constructor(child: ChildProcess) {
    this.#child = child
    this.#ended = once(child, 'close')
    running.add(child)
    for (const stream of [child.stdout, child.stderr]) if (stream !== null) this.log.follow(stream)
    child.once('close', (code, signal) => {
      running.delete(child)
      this.log.end(`the program ended (${signal === null ? `exit code ${code}` : signal})`)
    })
  }

  /** Waits for the process to exit. @returns null if a signal ended it */
  async exitCode(): Promise<number | null> {
    await this.#ended
    return this.#child.exitCode
  }

  /** Sends the signal, and waits for the process to exit. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.#child.kill(signal)
    await this.#ended
  }
}

/** A clean environment whose PATH starts with `folder` and Node's directory. */
export function environment(folder: string): Record<string, string> {
  return {
    ...cleanEnvironment(),
    PATH: [folder, dirname(process.execPath), process.env['PATH'] ?? ''].join(delimiter),
  }
}
