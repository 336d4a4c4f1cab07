import type { Backend, BackendImporter, BufferedBackendOptions } from '@etcd-ts/backend'
import { type Clock, type Disk, Scheduler, type Random, SimClock, type Timer } from '@etcd-ts/platform'
import type { SeededRandom } from '../base/seeded-random.ts'
import { type SimBackendFault, SimBackendFile, simImporter } from './sim-backend.ts'
import { SimDisk, type SimDiskFault } from './sim-disk.ts'
import { SimPageCache, type SimPageCacheOptions } from './sim-page-cache.ts'

/** An I/O call, to the disk or to the backend's data file. */
export interface SimIoCall {
  /** 1 for the first call of this process, the two devices counted together. */
  readonly number: number
  readonly device: 'disk' | 'backend'
  readonly operation: string
  /** Empty for the backend. */
  readonly path: string
}

export type SimIoFault = SimDiskFault | SimBackendFault

/** Consulted on every call. If it returns undefined, the call succeeds with a random latency. */
export type SimFaults = (call: SimIoCall) => SimIoFault | undefined

/** A kill preserves all writes. A power loss preserves the synced ones, and a random part of the rest. */
export type SimEnd = 'kill' | 'powerLoss'

/** The skew of a process's clock relative to the host's. */
export interface SimTime {
  /** The clock rate. Default: 1. */
  readonly speed?: number
  /** How far its wall clock is ahead. */
  readonly wallOffsetMs?: number
}

export interface SimHostOptions {
  /** A clock shared by several hosts. Default: a new one. */
  readonly clock?: SimClock
}

/** The timeout, in simulated time, for waiting on a process. */
const WAIT_MS_MAX = 3_600_000

/**
 * A simulated machine on which a member runs, crashes and restarts: a clock, a disk and a backend data file, all
 * driven by one seed.
 *
 * One process runs at a time. Its execution is deterministic, so the same seed gives the same `journal`.
 */
export class SimHost {
  readonly clock: SimClock
  /** One line per I/O call, plus those that tests add. */
  readonly journal: string[] = []
  readonly #random: SeededRandom
  #disk: SimDisk
  #backend: SimBackendFile
  #process: SimProcess | undefined

  constructor(random: SeededRandom, { clock = new SimClock() }: SimHostOptions = {}) {
    this.clock = clock
    this.#random = random
    this.#disk = new SimDisk({ clock: this.clock })
    this.#backend = new SimBackendFile({ clock: this.clock })
  }

  /** Whether earlier processes have left any data. No process may be running. */
  get hasData(): boolean {
    return this.#process === undefined && this.#disk.list('/').length > 0
  }

  get backend(): SimBackendFile {
    return this.#backend
  }

  /** Another host with the same files, which are not synced. No process may be running. */
  copy(): SimHost {
    const host = new SimHost(this.#random.fork(), { clock: this.clock })
    const copy = (path: string): void => {
      if (this.#disk.stat(path)!.kind === 'file') return host.#disk.writeFile(path, this.#disk.readFile(path))
      host.#disk.makeDirectory(path)
      for (const name of this.#disk.list(path)) copy(`${path}/${name}`)
    }
    copy('/')
    host.#backend = this.#backend.copy()
    return host
  }

  /** Starts a process; the one before it must have ended. */
  start(faults: SimFaults = () => undefined, time: SimTime = {}): SimProcess {
    if (this.#process !== undefined) throw new Error('a process is running')
    this.#process = new SimProcess(this, this.#disk, this.#backend, this.#random.fork(), faults, time)
    return this.#process
  }

  /** Kills the process if it is still alive. A power loss also discards unsynced writes. */
  end(how: SimEnd): void {
    const process = this.#process
    if (process === undefined) throw new Error('no process is running')
    process.die()
    this.#disk = how === 'kill' ? this.#disk.kill() : this.#disk.crash(this.#random)
    this.#backend = this.#backend.end(this.#random)
    this.#process = undefined
    this.note(how)
  }

  note(what: string): void {
    this.journal.push(`${this.clock.monotonicMs()} ${what}`)
  }

  /**
   * Advances the clock until `work` settles or the process dies.
   *
   * @returns undefined if the process died first
   */
  async settle<T>(work: Promise<T>): Promise<T | undefined> {
    let outcome: { readonly value: T } | { readonly error: unknown } | undefined
    work.then(
      (value) => (outcome = { value }),
      (error: unknown) => (outcome = { error }),
    )
    await this.clock.advance(0)
    const giveUpMs = this.clock.monotonicMs() + WAIT_MS_MAX
    while (outcome === undefined && this.#process?.isAlive === true) {
      const untilNextMs = this.clock.untilNextMs()
      if (untilNextMs === undefined || this.clock.monotonicMs() > giveUpMs) {
        throw new Error('the process hangs: it neither ends its work nor dies')
      }
      await this.clock.advance(untilNextMs)
    }
    if (outcome === undefined) return undefined
    if ('value' in outcome) return outcome.value
    if (this.#process?.isAlive === false) return undefined
    throw outcome.error
  }
}

/** A process's view of its `SimHost`. Once it has died, its calls have no effect. */
export class SimProcess {
  readonly disk: Disk
  readonly clock: Clock
  /** Yields after every step, so that all interleaving points are exercised. */
  readonly scheduler: Scheduler
  readonly random: Random
  readonly importBackend: BackendImporter
  /** The number of I/O calls so far. */
  calls = 0
  /**
   * The maximum duration of an event-loop iteration. With 0, no timer or I/O can complete between two steps of a long
   * task.
   */
  turnMsMax = 0
  /** Set by `makeRowsCold`. */
  pageCache: SimPageCache | undefined
  /** The longest time for which reads of cold rows have blocked the thread without a break. */
  blockedMsMax = 0
  readonly #host: SimHost
  readonly #disk: SimDisk
  readonly #backend: SimBackendFile
  readonly #random: SeededRandom
  readonly #faults: SimFaults
  #isAlive = true
  #dieAtCall = Infinity
  #onDeath: (() => void)[] = []
  #isPaused = false
  /** The callbacks that are deferred until the process resumes. */
  #held: (() => void)[] = []
  /** The host's time at which the reads that block the thread end. */
  #blockedUntilMs = 0
  /** The callbacks that wait for that, in order. */
  readonly #blocked: (() => void)[] = []
  #unwatched = false

  constructor(
    host: SimHost,
    disk: SimDisk,
    backend: SimBackendFile,
    random: SeededRandom,
    faults: SimFaults,
    time: SimTime = {},
  ) {
    this.#host = host
    this.#disk = disk
    this.#backend = backend
    this.#random = random
    this.#faults = faults
    this.disk = disk
    this.random = random.fork()
    this.importBackend = simImporter(disk)
    this.clock = new ProcessClock(host.clock, time, {
      whenAwake: (run) => this.whenAwake(run),
      blockedMs: () => this.#blockedMs(),
      turnMs: () => (this.turnMsMax === 0 ? 0 : this.turnMsMax * random.fraction()),
    })
    this.scheduler = new Scheduler(this.clock, { sliceMs: 0, inlineRows: 0, rowsPerStep: 1 })
    disk.injectFaults(({ number, operation, path }) => {
      if (this.#unwatched) return undefined
      const call = this.#count('disk', operation, path)
      return call.number >= this.#dieAtCall ? this.#dieInDisk(number) : (this.#faultOf(call) as SimDiskFault)
    })
    backend.injectFaults(({ number, operation }) => {
      const call = this.#count('backend', operation, '')
      return call.number >= this.#dieAtCall
        ? this.#dieInBackend(number)
        : (this.#faultOf(call) as SimBackendFault)
    })
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  openBackend(options: BufferedBackendOptions): Backend {
    return this.#backend.open(options, this.#disk, this.pageCache)
  }

  /** Applies to the backends that are opened from now on. */
  makeRowsCold(options: SimPageCacheOptions): SimPageCache {
    return (this.pageCache = new SimPageCache(options, this.#random.fork(), {
      block: (ms) => {
        this.#blockedUntilMs = this.#host.clock.monotonicMs() + this.#blockedMs() + ms
        this.blockedMsMax = Math.max(this.blockedMsMax, this.#blockedMs())
      },
      sleep: (ms) => this.clock.sleep(ms),
    }))
  }

  /** Synchronous code cannot advance the host's clock. So the process's clock runs ahead, and the process waits for the host's. */
  #blockedMs(): number {
    return Math.max(0, this.#blockedUntilMs - this.#host.clock.monotonicMs())
  }

  #unblockNext(): void {
    this.#host.clock.setTimer(this.#blockedMs(), () => {
      if (this.#blockedMs() > 0) return this.#unblockNext()
      const run = this.#blocked.shift()!
      if (this.#blocked.length > 0) this.#unblockNext()
      this.#unlessPaused(run)
    })
  }

  /** Crashes the process during its `call`-th I/O call (1-based). */
  dieAtCall(call: number): void {
    this.#dieAtCall = call
  }

  /** Kills the process between two I/O calls. */
  die(): void {
    if (!this.#isAlive) return
    this.#disk.kill()
    this.#backend.end(this.#random)
    this.#isDead()
  }

  /**
   * Pauses the process like SIGSTOP: its timers and `whenAwake` callbacks are deferred. Disk operations in progress
   * still complete, and their continuations run.
   */
  pause(): void {
    this.#isPaused = true
  }

  /** Resumes the process, and runs the deferred callbacks in order. */
  resume(): void {
    this.#isPaused = false
    const held = this.#held
    this.#held = []
    for (const run of held) this.#host.clock.soon(() => this.whenAwake(run))
  }

  /** Calls `run` now, or once the process is neither blocked nor paused. Never calls it if the process is dead. */
  whenAwake(run: () => void): void {
    if (this.#blocked.length === 0 && this.#blockedMs() === 0) this.#unlessPaused(run)
    else if (this.#blocked.push(run) === 1) this.#unblockNext()
  }

  #unlessPaused(run: () => void): void {
    if (!this.#isAlive) return
    if (this.#isPaused) this.#held.push(run)
    else run()
  }

  /** Calls `run` when the process dies, or immediately if it already has. */
  onDeath(run: () => void): void {
    if (this.#isAlive) this.#onDeath.push(run)
    else run()
  }

  /** Inspects the machine. The calls that `look` makes are not attributed to the process. */
  look<T>(look: (disk: SimDisk, backend: SimBackendFile) => T): T {
    this.#unwatched = true
    try {
      return look(this.#disk, this.#backend)
    } finally {
      this.#unwatched = false
    }
  }

  #count(device: SimIoCall['device'], operation: string, path: string): SimIoCall {
    this.#host.note(`${device} ${operation} ${path}`)
    return { number: ++this.calls, device, operation, path }
  }

  #faultOf(call: SimIoCall): SimIoFault | undefined {
    return this.#faults(call) ?? this.#latency(call.operation)
  }

  #latency(operation: string): SimIoFault | undefined {
    const isSync = operation === 'datasync' || operation === 'syncDirectory'
    if (!isSync && operation !== 'commit') return undefined
    const random = this.#random
    if (random.chance(0.3)) return undefined
    return { latencyMs: random.chance(0.03) ? random.between(20, 200) : random.below(5) }
  }

  /** The call may take effect or not; a write may do so in part. */
  #dieInDisk(number: number): SimDiskFault | undefined {
    this.#backend.end(this.#random)
    this.#isDead()
    if (this.#random.chance(0.5)) {
      this.#disk.crashAtCall(number)
      return undefined
    }
    this.#disk.kill()
    // The process dies, so the error code is never observed.
    return { code: 'EIO', doneBytes: this.#random.chance(0.5) ? 0 : this.#random.below(2000) }
  }

  #dieInBackend(number: number): undefined {
    this.#disk.kill()
    this.#isDead()
    this.#backend.crashAtCall(number)
  }

  #isDead(): void {
    this.#isAlive = false
    for (const run of this.#onDeath) run()
  }
}

/** When a process gets to run. */
interface Cpu {
  whenAwake(run: () => void): void
  /** How much longer the thread is blocked. */
  blockedMs(): number
  /** The duration of the next event-loop iteration. */
  turnMs(): number
}

/** A process's view of the host's clock. Timers do not fire once the process has died. */
class ProcessClock implements Clock {
  readonly #clock: Clock
  readonly #speed: number
  readonly #wallOffsetMs: number
  readonly #cpu: Cpu
  /** The callbacks of `soon`, which run in order regardless of each iteration's duration. */
  readonly #soon: (() => void)[] = []

  constructor(clock: Clock, { speed = 1, wallOffsetMs = 0 }: SimTime, cpu: Cpu) {
    this.#clock = clock
    this.#speed = speed
    this.#wallOffsetMs = wallOffsetMs
    this.#cpu = cpu
  }

  wallMs(): number {
    return this.#clock.wallMs() + this.#wallOffsetMs
  }

  monotonicMs(): number {
    return (this.#clock.monotonicMs() + this.#cpu.blockedMs()) * this.#speed
  }

  setTimer(delayMs: number, run: () => void): Timer {
    let isCancelled = false
    const timer = this.#clock.setTimer(delayMs / this.#speed, () => {
      this.#cpu.whenAwake(() => {
        if (!isCancelled) run()
      })
    })
    return {
      cancel: () => {
        isCancelled = true
        timer.cancel()
      },
    }
  }

  soon(run: () => void): void {
    this.#soon.push(run)
    this.setTimer(this.#cpu.turnMs(), () => this.#soon.shift()?.())
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      void this.#clock.sleep(delayMs / this.#speed, signal).then((slept) => {
        this.#cpu.whenAwake(() => resolve(slept))
      })
    })
  }
}
