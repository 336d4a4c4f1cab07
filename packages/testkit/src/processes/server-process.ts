import { type ChildProcess, spawn } from 'node:child_process'
import type { TlsFiles } from '../clients/grpc-client.ts'
import { cleanEnvironment } from './environment.ts'
import type { FaultInjector } from './fault-injector.ts'
import { OutputLog } from './output-log.ts'
import { reservePort } from './ports.ts'
import { type ServerProgram, ourServer } from './programs.ts'
import { checkLoggedErrors } from '../base/internal-errors.ts'
import { type Scope, freeAfter } from '../base/scope.ts'
import { makeTempDir } from '../base/temp-dir.ts'

export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export interface ServerOptions {
  /** Default: `ourServer()`. */
  readonly program?: ServerProgram
  /** Default: `m1`. */
  readonly name?: string
  /** Added after the flags that every server gets (name, data directory, URLs, cluster). */
  readonly flags?: readonly string[]
  /** Added to `cleanEnvironment()` and HOME. */
  readonly env?: Readonly<Record<string, string>>
  /** Default: a fresh directory, removed at the end. */
  readonly dataDir?: string
  /** Default: fresh ports. */
  readonly ports?: { readonly client: number; readonly peer: number }
  /** File system errors and delays to inject. Only for Node programs. */
  readonly faults?: FaultInjector
  /** Default: a single-member cluster. */
  readonly cluster?: ClusterSettings
  /** Mutual TLS on both ports, with one certificate for the server and its clients. Default: plaintext. */
  readonly tls?: TlsFiles
}

/** The `--initial-*` flags of a server. */
export interface ClusterSettings {
  /** `name=url` of every member, joined by commas. */
  readonly initialCluster: string
  /** Default: `new`. */
  readonly state?: 'new' | 'existing' | 'auto'
  readonly token?: string
  /** Default: the listener's URL. */
  readonly advertisePeerUrl?: string
}

const tlsFlags = (prefix: '' | 'peer-', tls: TlsFiles): Record<string, string> => ({
  [`${prefix}cert-file`]: tls.certFile,
  [`${prefix}key-file`]: tls.keyFile,
  [`${prefix}trusted-ca-file`]: tls.caFile,
  [`${prefix}client-cert-auth`]: 'true',
})

const live = new Set<ChildProcess>()
process.on('exit', () => {
  for (const child of live) child.kill('SIGKILL')
})

/**
 * A server process, by default a single-member cluster. Tests can stop, kill, pause and restart it with the same
 * ports and data directory. If it exits unexpectedly or logs an internal error, the test fails when its scope ends.
 */
export class ServerProcess {
  /** The program for the next start. A test may change it while the server is down. */
  program: ServerProgram
  readonly name: string
  readonly dataDir: string
  readonly clientPort: number
  readonly peerPort: number
  readonly tlsFiles: TlsFiles | undefined
  /** The stdout and stderr of all runs so far. */
  readonly log = new OutputLog()
  /** Flags for later starts; a test may change them while the server is down. */
  flags: readonly string[]
  /** The cluster settings for later starts. */
  cluster: ClusterSettings | undefined
  readonly #env: Record<string, string>
  #child: ChildProcess | undefined
  #exited: Promise<Exit> | undefined
  #exitExpected = false
  #startLine = 0
  #crash: string | undefined

  private constructor(options: ServerOptions, dataDir: string, ports: { client: number; peer: number }) {
    this.program = options.program ?? ourServer()
    this.name = options.name ?? 'm1'
    this.dataDir = dataDir
    this.clientPort = ports.client
    this.peerPort = ports.peer
    this.tlsFiles = options.tls
    this.flags = options.flags ?? []
    this.cluster = options.cluster
    this.#env = { ...cleanEnvironment(), HOME: process.env['HOME'] ?? '/', ...options.env }
    if (options.faults !== undefined) {
      Object.assign(this.#env, options.faults.environment(this.#env['NODE_OPTIONS']))
    }
  }

  /** Creates a server without starting it. It is killed when `scope` ends. */
  static async create(scope: Scope, options: ServerOptions = {}): Promise<ServerProcess> {
    const dataDir = options.dataDir ?? makeTempDir(scope, 'data')
    const ports = options.ports ?? { client: await reservePort(scope), peer: await reservePort(scope) }
    const server = new ServerProcess(options, dataDir, ports)
    freeAfter(scope, async () => {
      await server.kill()
      if (server.#crash !== undefined) throw new Error(server.#crash)
      checkLoggedErrors(server.name, server.log.lines)
    })
    return server
  }

  /** Starts a server, and waits until it serves clients. */
  static async start(scope: Scope, options: ServerOptions = {}): Promise<ServerProcess> {
    const server = await ServerProcess.create(scope, options)
    await server.start()
    return server
  }

  get clientUrl(): string {
    return this.#urlOf(this.clientPort)
  }

  get peerUrl(): string {
    return this.#urlOf(this.peerPort)
  }

  /** `host:port` of the client listener. */
  get endpoint(): string {
    return `127.0.0.1:${this.clientPort}`
  }

  get running(): boolean {
    return this.#child !== undefined
  }

  /** The process id while it runs. */
  get pid(): number {
    if (this.#child?.pid === undefined) throw new Error(`${this.program.title} is not running`)
    return this.#child.pid
  }

  /** The server's command-line flags. */
  arguments(): string[] {
    const cluster = this.cluster ?? { initialCluster: `${this.name}=${this.peerUrl}` }
    const urls = {
      'listen-client-urls': this.clientUrl,
      'advertise-client-urls': this.clientUrl,
      'listen-peer-urls': this.peerUrl,
      'initial-advertise-peer-urls': cluster.advertisePeerUrl ?? this.peerUrl,
    }
    const common = {
      name: this.name,
      'data-dir': this.dataDir,
      ...urls,
      ...(this.tlsFiles && { ...tlsFlags('', this.tlsFiles), ...tlsFlags('peer-', this.tlsFiles) }),
      'initial-cluster': cluster.initialCluster,
      'initial-cluster-state': cluster.state ?? 'new',
      'initial-cluster-token': cluster.token ?? 'etcd-ts-test',
      logger: 'zap',
      'log-outputs': 'stderr',
    }
    return [...Object.entries(common).map(([flag, value]) => `--${flag}=${value}`), ...this.flags]
  }

  /** Starts the process, and waits until it serves clients. */
  async start(timeoutMs = 60_000): Promise<void> {
    this.spawn()
    await this.log.waitFor(this.program.readyLine, { from: this.#startLine, timeoutMs })
  }

  /** Starts the process without waiting. For a start that should fail, follow it with `exit`. */
  spawn(): void {
    if (this.#child !== undefined) throw new Error(`${this.program.title} is running already`)
    // As in bin/etcd, the size of the young generation in NODE_OPTIONS takes precedence.
    const isSized = (text = ''): boolean => text.includes('--max-semi-space-size')
    const [command, ...words] = this.program.command.filter(
      (word) => !(isSized(word) && isSized(this.#env['NODE_OPTIONS'])),
    )
    this.#exitExpected = false
    this.#startLine = this.log.lines.length
    this.log.reopen()
    const child = spawn(command ?? '', [...words, ...this.arguments()], {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.#child = child
    live.add(child)
    this.log.follow(child.stdout)
    this.log.follow(child.stderr)
    this.#exited = new Promise((resolve) => {
      // 'close' comes after the last line of output has been read.
      child.on('error', (error) => this.#ended(child, { code: null, signal: null }, error.message, resolve))
      child.on('close', (code, signal) => this.#ended(child, { code, signal }, undefined, resolve))
    })
  }

  /** Waits for the process to exit on its own, and does not count that as a crash. */
  async exit(timeoutMs = 30_000): Promise<Exit> {
    this.#exitExpected = true
    this.#crash = undefined
    if (this.#exited === undefined) throw new Error(`${this.program.title} was never started`)
    let timer: NodeJS.Timeout | undefined
    const timedOut = new Promise<never>((_, reject) => {
      timer = setTimeout(() => {
        reject(
          new Error(
            `${this.program.title} did not end within ${timeoutMs} ms; last lines:\n${this.log.tail()}`,
          ),
        )
      }, timeoutMs)
    })
    try {
      return await Promise.race([this.#exited, timedOut])
    } finally {
      clearTimeout(timer)
    }
  }

  /** Declares that an exit of the current run is not a crash. */
  expectExit(): void {
    this.#exitExpected = true
  }

  /** SIGKILL, and waits until the process is gone. Does nothing when it is not running. */
  async kill(): Promise<void> {
    if (this.#child === undefined) return
    this.#exitExpected = true
    this.#child.kill('SIGKILL')
    await this.#exited
  }

  /** SIGTERM, and waits until the process has shut down. */
  async stop(timeoutMs = 30_000): Promise<Exit> {
    this.#exitExpected = true
    this.signal('SIGTERM')
    return this.exit(timeoutMs)
  }

  /** Sends SIGSTOP. The sockets stay open. */
  pause(): void {
    this.signal('SIGSTOP')
  }

  /** SIGCONT. */
  resume(): void {
    this.signal('SIGCONT')
  }

  signal(signal: NodeJS.Signals): void {
    process.kill(this.pid, signal)
  }

  /** Stops (SIGTERM) when running, and starts again on the same ports and data. */
  async restart(): Promise<void> {
    if (this.running) await this.stop()
    await this.start()
  }

  /** Lines logged since the last start. */
  linesOfThisRun(): readonly string[] {
    return this.log.lines.slice(this.#startLine)
  }

  #urlOf(port: number): string {
    return `${this.tlsFiles === undefined ? 'http' : 'https'}://127.0.0.1:${port}`
  }

  #ended(child: ChildProcess, exit: Exit, failure: string | undefined, resolve: (exit: Exit) => void): void {
    if (this.#child !== child) return
    live.delete(child)
    this.#child = undefined
    const how = failure ?? (exit.signal === null ? `exit code ${exit.code}` : `signal ${exit.signal}`)
    this.log.end(`the process ended (${how})`)
    if (!this.#exitExpected) {
      this.#crash = `${this.program.title} ended unexpectedly (${how}); last lines:\n${this.log.tail(40)}`
    }
    resolve(exit)
  }
}
