import { join } from 'node:path'
import type { Etcd } from '@etcd-ts/client'
import type { ClusterLinks } from './cluster-links.ts'
import type { ClusterTime } from './cluster-time.ts'
import { readMemberOptions } from '../config/index.ts'
import { type KillableMember, runMember } from './embedded-member.ts'
import type { MemberParts } from '../member/parts.ts'
import { SlowDisk } from './slow-disk.ts'
import { PauseControl } from './pause-control.ts'
import { type MemberOptions, openLog } from './start-member.ts'

/** A member of a cluster for tests. */
export interface ClusterMember {
  /** `m0`, `m1`, ... */
  readonly name: string
  /** Its client URLs, which stay the same when it starts again. */
  readonly endpoints: readonly string[]
  readonly isRunning: boolean
  /** A new client of this member alone. It ends with the cluster. @throws Error while the member does not run */
  client(): Etcd
  /** Stops the member without a word to the others: they find out by themselves, as after a crash. */
  kill(): Promise<void>
  /** Starts it again with its data. Resolves once it answers, which needs a majority. */
  start(): Promise<void>
  /**
   * Lets the member stand still, as if the system had stopped its process: connections stay open, and nobody gets an answer. The
   * others find out when it has been silent for an election timeout. Does nothing while the member does not run.
   */
  pause(): void
  /** Lets it go on, with what has arrived meanwhile. */
  resume(): void
  /**
   * Gives the member a slow disk, until it is killed: each sync of its log takes `delayMs` more, and it acknowledges nothing
   * before. 0 makes the disk fast again.
   */
  slowDisk(delayMs: number): void
}

/** What a member shares with the others of its cluster. */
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

  /** @param place from 0 on */
  constructor(index: number, context: ClusterContext) {
    this.name = `m${index}`
    this.#index = index
    this.#context = context
  }

  get isRunning(): boolean {
    return this.#running !== undefined && !this.#running.signal.aborted
  }

  /** The parts of the member while it acts: neither killed nor paused. */
  get activeParts(): MemberParts | undefined {
    return this.isRunning && this.#pauseControl?.isPaused !== true ? this.#running?.parts : undefined
  }

  client(): Etcd {
    if (this.#running === undefined) throw new Error(`${this.name} does not run`)
    return this.#context.connect(this.endpoints)
  }

  async start(): Promise<void> {
    if (this.#running !== undefined) return
    const { directory, options, links, time } = this.#context
    const { logger, ...flags } = options
    const config = readMemberOptions({
      ...flags,
      name: this.name,
      dataDir: join(directory, this.name),
      unsafeNoFsync: true,
      listenClientUrls: this.endpoints,
      listenPeerUrls: links.urlsOf(this.#index) ?? ANY_PORT,
    })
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
