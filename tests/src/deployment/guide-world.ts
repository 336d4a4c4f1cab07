/** Runs a guide's commands on free ports, translating commands and output between those ports and the guide's. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  type Scope,
  bootstrapMemberId,
  cleanEnvironment,
  eventually,
  freeAfter,
  hexOfId,
  makeTempDir,
  repositoryRoot,
  reservePorts,
} from '@etcd-ts/testkit'

const CLIENT_PORTS = [2379, 22379, 32379]
const PEER_PORTS = CLIENT_PORTS.map((port) => port + 1)
const TOKEN = 'etcd-cluster-1'
/** The v2 store index of a new three-member cluster. It is one higher if two members were ready before the third. */
const FIRST_INDEX = 7
const WAIT_MS = 120_000

/** v2 store indexes in responses, in etcdctl's output, and as the names of in-order keys. */
const INDEX =
  /(?<="(?:created|modified)Index":|^(?:(?:Created-|Modified-)?Index|X-Etcd-Index): |^Error: .*\[)\d+|\b0{9,}\d+\b/gim

function idOf(peerPort: number): string {
  return hexOfId(bootstrapMemberId([`http://127.0.0.1:${peerPort}`], TOKEN))
}

export class GuideWorld {
  /** The port of the first member, which is the guide's leader. */
  readonly clientPort: number
  readonly #scope: Scope
  readonly #dir: string
  /** Translates between the guide's ports and member ids and the actual ones. */
  readonly #theirs: ReadonlyMap<string, string>
  readonly #ours: ReadonlyMap<string, string>
  #commands: readonly string[] = []
  /** By the member's position in the guide, from 0. */
  readonly #running = new Map<number, ChildProcess>()
  #indexShift = 0

  private constructor(scope: Scope, pairs: readonly (readonly [string, string])[]) {
    this.#scope = scope
    this.#dir = makeTempDir(scope, 'guide')
    this.#theirs = new Map(pairs)
    this.#ours = new Map(pairs.map(([guide, here]) => [here, guide]))
    this.clientPort = Number(this.#theirs.get(String(CLIENT_PORTS[0])))
  }

  /** Member ids depend on ports, so the ports are assigned such that the ids sort in the same order as in the guide. */
  static async create(scope: Scope): Promise<GuideWorld> {
    const clientPorts = await reservePorts(scope, CLIENT_PORTS.length)
    const byId = (ports: readonly number[]): number[] =>
      ports.toSorted((a, b) => (idOf(a).padStart(16, '0') < idOf(b).padStart(16, '0') ? -1 : 1))
    const peerPorts = byId(await reservePorts(scope, PEER_PORTS.length))
    const peers = byId(PEER_PORTS).map((port, i) => [port, peerPorts[i]!] as const)
    return new GuideWorld(scope, [
      ...CLIENT_PORTS.map((port, i) => [`${port}`, `${clientPorts[i]}`] as const),
      ...peers.flatMap(([guide, here]) => [
        [`${guide}`, `${here}`] as const,
        [idOf(guide), idOf(here)] as const,
      ]),
    ])
  }

  isGuideId = (text: string): boolean => this.#theirs.has(text)

  /** Translates a command of the guide to the actual ports. */
  command(text: string): string {
    return text.replace(/\b[0-9a-f]+\b/g, (word) => this.#theirs.get(word) ?? word)
  }

  /** Translates an output to the guide's ports, ids and indexes, and splits it into lines. */
  output(text: string): string[] {
    const translated = text
      .replace(/\b[0-9a-f]+\b/g, (word) => this.#ours.get(word) ?? word)
      .replace(INDEX, (index) => String(Number(index) - this.#indexShift).padStart(index.length, '0'))
      .replace(/\n$/, '')
    return translated === '' ? [] : translated.split('\n')
  }

  /** Starts the members, waits until all are ready, and transfers leadership to the first. */
  async startMembers(commands: readonly string[]): Promise<void> {
    this.#commands = commands
    for (const member of commands.keys()) this.#spawn(member)
    const clientPorts = CLIENT_PORTS.map((port) => this.command(String(port)))
    // The cluster version is written to the v2 store once every member's version is known.
    await eventually('three members', WAIT_MS, async () => {
      const versions = await Promise.all(clientPorts.map((port) => answerOf(`127.0.0.1:${port}/version`)))
      const areThere = versions.every((version) => /"etcdcluster":"3\.[1-9]/.test(version ?? ''))
      return areThere || undefined
    })
    await this.#moveLeader()
    const response = await fetch(`http://127.0.0.1:${this.clientPort}/v2/keys`)
    this.#indexShift = Number(response.headers.get('x-etcd-index')) - FIRST_INDEX
  }

  /** Presses Ctrl-C in a member's terminal. If a quorum remains, its first member then leads, as in the guide. */
  async stopMember(member: number): Promise<void> {
    const child = this.#running.get(member)!
    this.#running.delete(member)
    process.kill(-child.pid!, 'SIGINT')
    await once(child, 'close')
    if (this.#running.size > 1) await this.#moveLeader()
  }

  /** Starts a member again, and waits until it is ready. */
  async restartMember(member: number): Promise<void> {
    this.#spawn(member)
    const url = this.command(`127.0.0.1:${CLIENT_PORTS[member]}/readyz`)
    await eventually(url, WAIT_MS, async () => (await answerOf(url))?.trim() === 'ok' || undefined)
  }

  #spawn(member: number): void {
    const child = spawn('bash', ['--norc', '-c', this.command(this.#commands[member]!)], {
      cwd: this.#dir,
      env: this.#environment,
      stdio: 'ignore',
      detached: true,
    })
    killAfter(this.#scope, child)
    this.#running.set(member, child)
  }

  /** Transfers leadership to the first running member, and waits until the others know. */
  async #moveLeader(): Promise<void> {
    const running = [...this.#running.keys()]
    const hosts = running.map((member) => this.command(`127.0.0.1:${CLIENT_PORTS[member]}`))
    const leader = this.command(idOf(PEER_PORTS[Math.min(...running)]!))
    const said = await this.openShell().run(`etcdctl --endpoints=${hosts.join()} move-leader ${leader}`)
    await eventually(`${leader} to lead (etcdctl: ${said.trim()})`, WAIT_MS, async () => {
      const leaders = await Promise.all(hosts.map((host) => answerOf(`${host}/v2/members/leader`)))
      return leaders.every((answer) => answer?.includes(leader)) || undefined
    })
  }

  openShell(): Shell {
    return new Shell(this.#scope, this.#environment)
  }

  /** The total number of v2 and v3 watchers on all members. */
  async watcherCount(): Promise<number> {
    const counts = CLIENT_PORTS.map(async (port) => {
      const host = this.command(`127.0.0.1:${port}`)
      const [v2, v3] = [await answerOf(`${host}/v2/stats/store`), await answerOf(`${host}/metrics`)]
      return (
        Number(/"watchers":(\d+)/.exec(v2 ?? '')?.[1]) +
        Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(v3 ?? '')?.[1])
      )
    })
    return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0)
  }

  get #environment(): NodeJS.ProcessEnv {
    const { PATH, BASH_ENV } = process.env
    return {
      ...cleanEnvironment(),
      PATH: `${repositoryRoot}/bin:${PATH}`,
      HOME: this.#dir,
      ENDPOINT: `127.0.0.1:${this.clientPort}`,
      ...(BASH_ENV !== undefined && { BASH_ENV }),
    }
  }
}

async function answerOf(url: string): Promise<string | undefined> {
  try {
    return await (await fetch(`http://${url}`)).text()
  } catch {
    return undefined // not ready yet
  }
}

/** Kills a process and its descendants when `scope` ends. */
function killAfter(scope: Scope, child: ChildProcess): void {
  const closed = once(child, 'close')
  freeAfter(scope, async () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, 'SIGKILL')
    await closed
  })
}

/** A shell that runs commands one at a time. */
export class Shell {
  readonly #child: ChildProcess
  #output = ''
  #isBusy = false
  #ended: Promise<string> = Promise.resolve('')
  #onOutput = (): void => undefined

  constructor(scope: Scope, env: NodeJS.ProcessEnv) {
    this.#child = spawn('bash', { cwd: repositoryRoot, env, stdio: 'pipe', detached: true })
    killAfter(scope, this.#child)
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.#output += chunk.toString()
        this.#onOutput()
      })
    }
    // SIGINT must stop the running command, but not the shell.
    this.#child.stdin?.write('trap : INT\n')
  }

  /** Starts a command without waiting for it. */
  start(command: string): void {
    const end = `end of command ${Math.random()}`
    this.#output = ''
    this.#isBusy = true
    // The end marker preserves the command's exit code, which the next command may read.
    this.#child.stdin?.write(
      `{ ${command}\n} </dev/null 2>&1; code=$?; printf '\\n${end}\\n'; (exit $code)\n`,
    )
    this.#ended = new Promise((resolve) => {
      this.#onOutput = () => {
        const at = this.#output.indexOf(`\n${end}\n`)
        if (at < 0) return
        this.#isBusy = false
        resolve(this.#output.slice(0, at))
      }
    })
  }

  /** Whether a command is running. */
  get isBusy(): boolean {
    return this.#isBusy
  }

  /** The running command's output so far. */
  get output(): string {
    return this.#output
  }

  /**
   * Waits for the command to exit.
   * @returns its complete output
   */
  async ended(): Promise<string> {
    const timer = setTimeout(() => this.interrupt(), WAIT_MS)
    try {
      return await this.#ended
    } finally {
      clearTimeout(timer)
    }
  }

  run(command: string): Promise<string> {
    this.start(command)
    return this.ended()
  }

  /** Ctrl-C. */
  interrupt(): void {
    process.kill(-this.#child.pid!, 'SIGINT')
  }
}
