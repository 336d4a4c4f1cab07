import { rmSync } from 'node:fs'
import { etcdserverpb } from '@etcd-ts/api'
import { type CallOptions, GrpcClient } from '../clients/grpc-client.ts'
import { hexOfId } from './member-id.ts'
import { type ServerProgram } from './programs.ts'
import { type Scope, freeAfter } from '../base/scope.ts'
import { type Exit, type ServerProcess } from './server-process.ts'

/** A member that does not respond within this time is treated as down. */
const NO_ANSWER_MS = 1_000

/** One member of a `ClusterProcess`. */
export class ClusterMember {
  readonly name: string
  /** The member id. */
  readonly id: bigint
  /** The advertised peer URL: the member's proxy if it has one, otherwise its listener. */
  readonly peerUrl: string
  readonly server: ServerProcess
  /** A client for this member only. Its calls fail while the member is down. */
  readonly grpc: GrpcClient
  /** False for a learner. */
  isVoter: boolean
  #paused = false

  constructor(scope: Scope, id: bigint, peerUrl: string, server: ServerProcess, isVoter: boolean) {
    this.name = server.name
    this.id = id
    this.peerUrl = peerUrl
    this.server = server
    this.isVoter = isVoter
    this.grpc = new GrpcClient(server.endpoint, server.tlsFiles)
    freeAfter(scope, () => this.grpc.close())
  }

  get idHex(): string {
    return hexOfId(this.id)
  }

  /** `host:port` of the client listener. */
  get endpoint(): string {
    return this.server.endpoint
  }

  get program(): ServerProgram {
    return this.server.program
  }

  /** Whether the process is running and not paused. */
  get isUp(): boolean {
    return this.server.running && !this.#paused
  }

  /** Starts the process and waits until it serves clients, which requires a leader. */
  start(timeoutMs?: number): Promise<void> {
    this.#paused = false
    return this.server.start(timeoutMs)
  }

  /** SIGKILL. */
  kill(): Promise<void> {
    return this.server.kill()
  }

  /** Sends SIGTERM, and waits for the exit. */
  stop(): Promise<Exit> {
    return this.server.stop()
  }

  /** SIGSTOP. */
  pause(): void {
    this.server.pause()
    this.#paused = true
  }

  /** SIGCONT. */
  resume(): void {
    this.server.resume()
    this.#paused = false
  }

  /** Deletes the member's data. The member must be down. */
  wipe(): void {
    if (this.server.running) throw new Error(`${this.name} is running`)
    rmSync(this.server.dataDir, { recursive: true, force: true })
  }

  /**
   * Waits until the member has installed a peer's snapshot since its last start. Without this, a test of catching up also passes
   * if the leader still has the entries.
   */
  async receivedSnapshot(): Promise<void> {
    const from = this.server.log.lines.length - this.server.linesOfThisRun().length
    await this.server.log.waitFor(/"applied snapshot"/, { from })
  }

  /** @throws GrpcError */
  status(options: CallOptions = {}): Promise<etcdserverpb.StatusResponse> {
    return this.grpc.call(etcdserverpb.MaintenanceService.Status, {}, options)
  }

  /** The member's status, or undefined if it is down, paused or unresponsive. */
  async statusIfUp(): Promise<etcdserverpb.StatusResponse | undefined> {
    if (!this.isUp) return undefined
    try {
      return await this.status({ timeoutMs: NO_ANSWER_MS })
    } catch {
      return undefined // callers consider only the members that respond
    }
  }
}
