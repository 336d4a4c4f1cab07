/** Runs a member on a simulated host, sends it requests, and checks it after each restart. */
import type { Backend, BufferedBackendOptions } from '@etcd-ts/backend'
import { Counters, type Phase, Supervisor, type ServerConfig, silentLogger } from '@etcd-ts/server'
import {
  LogHistory,
  SeededRandom,
  ServiceGenerator,
  type SimFaults,
  SimHost,
  type SimProcess,
  show,
} from '@etcd-ts/testkit'
import { alone } from './alone.ts'
import { CheckedMember } from './checked-member.ts'
import { RunningMember, checkStorage, configOf } from './running-member.ts'

const DATA_DIR = '/data'
const FEATURES = new Set(['compactions', 'streams', 'alarms', 'maintenance'])

export interface SimulationOptions {
  /** Overrides the flags that the seed would choose. */
  readonly flags?: readonly string[]
  readonly walSegmentBytes?: number
  readonly callers?: number
  readonly paceMs?: number
  /** Bugs that are injected to verify that the checks detect them. */
  readonly plant?: Plant
}

export interface Plant {
  readonly faults?: SimFaults
  /** Modifies the member's backend. */
  readonly backend?: (backend: Backend) => void
}

export interface LifeOptions {
  /** The number of requests to send in this run of the process. */
  readonly calls: number
  /** How long the process keeps running after them. */
  readonly restMs?: number
  /** Crashes the process during the I/O call with this number. */
  readonly dieAtCall?: number
  /** Stops the member gracefully after this time, unless the process has died. */
  readonly stopAfterMs?: number
  readonly faults?: SimFaults
  /**
   * After a fatal error of the member, the process keeps running for a while and then stops it, as an embedding
   * application would.
   */
  readonly lingers?: boolean
}

/** Choices for the maximum pause between a client's calls. */
const PACES_MS = [3, 3, 30, 300, 3000]
/** How long the process keeps running after a fatal error of its member. */
const LINGER_MS = 1000

/** One member on a simulated host, across restarts. The seed determines everything that the options leave open. */
export class Simulation {
  readonly host: SimHost
  readonly history: LogHistory
  readonly random: SeededRandom
  /** The member's fatal errors, across all runs. */
  readonly gaveUp: unknown[] = []
  readonly #plant: Plant
  readonly #walDir: string
  readonly #walSegmentBytes: number
  readonly #config: ServerConfig
  readonly #generator: ServiceGenerator
  readonly #callers: number
  readonly #paceMs: number
  #process: SimProcess | undefined
  #fault: unknown

  constructor(seed: number, options: SimulationOptions = {}) {
    const random = new SeededRandom(seed)
    this.random = random
    this.#plant = options.plant ?? {}
    this.host = new SimHost(random.fork())
    this.history = new LogHistory({ clock: this.host.clock })
    this.#generator = new ServiceGenerator(random.fork(), FEATURES)
    const callers = random.between(1, 6)
    const paceMs = random.pick(PACES_MS)
    const walSegmentBytes = random.pick([2000, 10_000, 64_000_000])
    this.#callers = options.callers ?? callers
    this.#paceMs = options.paceMs ?? paceMs
    this.#walSegmentBytes = options.walSegmentBytes ?? walSegmentBytes
    this.#walDir = random.chance(0.3) ? '/log/wal' : `${DATA_DIR}/member/wal`
    this.#config = configOf([
      `--data-dir=${DATA_DIR}`,
      `--wal-dir=${this.#walDir}`,
      `--snapshot-count=${random.between(5, 40)}`,
      `--snapshot-catchup-entries=${random.between(1, 20)}`,
      `--max-snapshots=${random.between(1, 5)}`,
      `--max-wals=${random.between(1, 5)}`,
      `--backend-batch-interval=${random.pick([1, 20, 100])}ms`,
      `--backend-batch-limit=${random.pick([1, 10, 10_000])}`,
      `--compaction-batch-limit=${random.pick([1, 5, 1000])}`,
      `--compaction-sleep-interval=${random.pick([1, 10])}ms`,
      ...(options.flags ?? []),
    ])
  }

  /**
   * Starts the member, checks its state against the writes acknowledged in earlier runs, and sends it requests until
   * this run is over. The process, dead or alive, is left for the caller to end.
   *
   * @returns the member, or undefined if it has died
   */
  async live(options: LifeOptions): Promise<RunningMember | undefined> {
    const { calls, restMs = 0, dieAtCall = Infinity, stopAfterMs = Infinity, lingers = false } = options
    const { clock } = this.host
    await clock.advance(this.random.between(1, 2000))
    if (this.random.chance(0.1)) clock.stepWall(this.random.between(-3_600_000, 3_600_000))
    const process = this.host.start((call) => options.faults?.(call) ?? this.#plant.faults?.(call))
    this.#process = process
    process.dieAtCall(dieAtCall)
    let running: RunningMember | undefined
    let checked: CheckedMember | undefined
    let stopped: Promise<void> | undefined
    const stop = (): void => {
      stopped ??= running?.stop()
      stopped?.catch(() => undefined) // it is awaited below, but may fail before that
    }
    const fatal = (error: unknown): void => {
      this.host.note(`fatal ${String(error)}`)
      this.gaveUp.push(error)
      if (running === undefined || !lingers) {
        process.die()
        return
      }
      running.hasGivenUp = true
      process.clock.setTimer(LINGER_MS, stop)
    }
    let onReady = (): void => undefined
    const ready = new Promise<void>((resolve) => (onReady = resolve))
    const supervisor = this.#supervisor(process, fatal, (phase) => {
      if (phase.is === 'ready') onReady()
      if (phase.is !== 'joining') return
      checkStorage(process, this.#walDir)
      running = new RunningMember(process, phase.member, () => (supervisor.stop('suddenly'), ended))
      checked = new CheckedMember('the member', running, this.history, this.#fail)
      if (stopAfterMs < Infinity) process.clock.setTimer(stopAfterMs, stop)
    })
    const ended = supervisor.run().catch((error: unknown) => {
      if (running?.hasGivenUp === true) return
      // Without injected faults, a failed start is a bug.
      if (running !== undefined || options.faults === undefined) throw error
      fatal(error)
    })
    await this.host.settle(Promise.race([ready, ended]))
    if (running === undefined || checked === undefined) return undefined
    await this.host.settle(checked.readAll().catch(this.#fail))
    if (!running.isOver) {
      await this.host.settle(this.#callAll(checked, calls).catch(this.#fail))
      await this.host.clock.advance(restMs)
    }
    if (this.#fault !== undefined) throw this.#fault
    this.history.finish()
    if (stopped !== undefined) await this.host.settle(stopped)
    return running.isOver ? undefined : running
  }

  /** The member's number of I/O calls in this run. */
  get calls(): number {
    return this.#process?.calls ?? 0
  }

  /** Runs the member three times with a crash and twice without, checking its state after each start. */
  async surviveCrashes(): Promise<void> {
    for (let crash = 0; crash < 3; crash++) {
      await this.live({
        calls: 150,
        dieAtCall: this.random.between(1, 500),
        stopAfterMs: this.random.chance(0.2) ? this.random.below(500) : Infinity,
      })
      this.host.end(this.random.chance(0.7) ? 'powerLoss' : 'kill')
      this.mustNotHaveGivenUp()
    }
    await this.live({ calls: 40, stopAfterMs: 60_000 })
    this.host.end('kill')
    await this.live({ calls: 0 })
    this.host.end('kill')
    this.mustNotHaveGivenUp()
  }

  mustNotHaveGivenUp(): void {
    if (this.gaveUp.length > 0) throw new Error('the member gave up', { cause: this.gaveUp[0] })
  }

  /** Keeps the first failure, because later ones are usually its consequences. */
  readonly #fail = (error: unknown): void => {
    this.#fault ??= error
  }

  #supervisor(
    process: SimProcess,
    fatal: (error: unknown) => void,
    entered: (phase: Phase) => void,
  ): Supervisor {
    return new Supervisor(this.#config, {
      ...alone,
      entered,
      frontend: {
        ...alone.frontend,
        drain: async () => void (this.gaveUp.length > 0 && (await process.clock.sleep(LINGER_MS))),
      },
      disk: process.disk,
      clock: process.clock,
      scheduler: process.scheduler,
      random: process.random,
      logger: silentLogger,
      metrics: new Counters(false),
      walSegmentBytes: this.#walSegmentBytes,
      openBackend: (options: BufferedBackendOptions) => {
        const backend = process.openBackend(options)
        this.#plant.backend?.(backend)
        return backend
      },
      fatal: (error) => {
        if (process.isAlive) fatal(error)
      },
    })
  }

  async #callAll(checked: CheckedMember, calls: number): Promise<void> {
    let left = calls
    const caller = async (): Promise<void> => {
      for (;;) {
        await this.host.clock.sleep(this.random.below(this.#paceMs))
        if (checked.running.isOver || left-- <= 0) return
        const call = this.#generator.next(this.history.state)
        this.host.note(show([call, await checked.call(call)]))
      }
    }
    await Promise.all(Array.from({ length: this.#callers }, caller))
  }
}
