import { join } from 'node:path'
import type { Etcd } from '@etcd-ts/client'
import type { ClusterLinks } from './cluster-links.ts'
import type { ClusterTime } from './cluster-time.ts'
import { readMemberOptions } from '../../common/config/index.ts'
import { type KillableMember, runMember } from './embedded-member.ts'
import type { MemberParts } from '../parts.ts'
import { SlowDisk } from './slow-disk.ts'
import { PauseControl } from './pause-control.ts'
import { type MemberOptions, openLog } from './start-member.ts'

/** A member of a `TestCluster`. */
export interface ClusterMember {
  /** `m0`, `m1`, and so on. */
  readonly name: string
  /** The member's client URLs. They stay the same across restarts. */
  readonly endpoints: readonly string[]
  /** False after `kill`, or if the member has stopped on its own. A paused member is running. */
  readonly isRunning: boolean
  /**
   * Creates a client that connects only to this member. It is closed with the cluster.
   *
   * @throws Error if the member is not running
   */
  client(): Etcd
  /** Stops the member abruptly, as in a crash: it does not transfer leadership or notify its peers. */
  kill(): Promise<void>
  /** Restarts the member with its data. Resolves once it serves requests, which requires a quorum. */
  start(): Promise<void>
  /**
   * Freezes the member, like SIGSTOP: its connections stay open, but it sends nothing. Its peers notice after an
   * election timeout. Does nothing if the member is not running.
   */
  pause(): void
  /** Resumes a paused member, which then processes what arrived during the pause. */
  resume(): void
  /**
   * Adds `delayMs` milliseconds to every WAL sync, which delays the member's acknowledgements. Lasts until the member
   * is killed or this is called with 0.
   */
  slowDisk(delayMs: number): void
}

/** The state that all members of a test cluster share. */
export interface ClusterContext {
  readonly directory: string
  readonly options: Omit<MemberOptions, 'signal'>
  readonly links: ClusterLinks
  readonly time: ClusterTime
  connect(endpoints: readonly string[]): Etcd
}

export const ANY_PORT = ['http://127.0.0.1:0']

export class EmbeddedClusterMember implements ClusterMember {
  readonly name: string
  endpoints: readonly string[] = ANY_PORT
  readonly #index: number
  readonly #context: ClusterContext
  #running: KillableMember | undefined
  #pauseControl: PauseControl | undefined
  #disk: SlowDisk | undefined

  constructor(index: number, context: ClusterContext) {
    this.name = `m${index}`
    this.#index = index
    this.#context = context
  }

  get isRunning(): boolean {
    return this.#running !== undefined && !this.#running.signal.aborted
  }

  /** Undefined while the member is killed or paused. */
  get activeParts(): MemberParts | undefined {
    return this.isRunning && this.#pauseControl?.isPaused !== true ? this.#running?.parts : undefined
  }

  client(): Etcd {
    if (this.#running === undefined) throw new Error(`${this.name} is not running`)
    return this.#context.connect(this.endpoints)
  }

  async start(): Promise<void> {
    if (this.#running !== undefined) return
    const { directory, options, links, time } = this.#context
    const { logger, ...flags } = options
    const config = readMemberOptions(
      {
        ...flags,
        name: this.name,
        dataDir: join(directory, this.name),
        unsafeNoFsync: true,
      },
      { listenClientUrls: this.endpoints, listenPeerUrls: links.urlsOf(this.#index) ?? ANY_PORT },
    )
    const pauseControl = new PauseControl(time.clock)
    const disk = new SlowDisk(time.clock)
    const running = runMember(config, {
      ...openLog(logger, flags, config),
      network: links.networkOf(this.#index),
      signal: links.aborted,
      clock: pauseControl.clock,
      connected: pauseControl.connected,
      disk,
    })
    this.#running = await time.during(running)
    this.#pauseControl = pauseControl
    this.#disk = disk
    this.endpoints = this.#running.endpoints
  }

  async kill(): Promise<void> {
    const running = this.#running
    this.#running = undefined
    this.#pauseControl?.kill()
    this.#pauseControl = undefined
    this.slowDisk(0)
    if (running !== undefined) await this.#context.time.during(running.kill())
  }

  pause(): void {
    this.#pauseControl?.pause()
  }

  resume(): void {
    this.#pauseControl?.resume()
  }

  slowDisk(delayMs: number): void {
    this.#disk?.setDelay(delayMs)
  }
}
