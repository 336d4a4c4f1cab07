import { setMaxListeners } from 'node:events'
import { hexId } from '@etcd-ts/api'
import { type DataPaths, type MemberLock, corruptionIn, dataPaths, isBboltFile } from '@etcd-ts/data-dir'
import { Wal } from '@etcd-ts/wal'
import type { AutoPorts } from '../auto-start/auto-ports.ts'
import {
  checkNotRestoring,
  isChangingIdentity,
  promote,
  provideLog,
  retire,
} from '../auto-start/auto-start.ts'
import { logClusterId } from '../auto-start/restore-source.ts'
import { isWantedAgain, watchForSuccessor } from '../auto-start/successor.ts'
import { giveUpIdentity } from '../auto-start/volume.ts'
import { decideStart } from '../../storage/bootstrap/decide-start.ts'
import { lockStorage } from '../../storage/bootstrap/open-storage.ts'
import { watchForRemoval } from '../../storage/bootstrap/removed-member.ts'
import { during } from '../../storage/bootstrap/start-failure.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Frontend } from '../frontend/frontend.ts'
import type { PhasePorts } from '../member-ports.ts'
import { Member } from '../member.ts'
import { hasBeenCurrent } from '../publication.ts'
import { untilStranded } from '../stranded.ts'
import { repairDatabase } from '../../self-healing/index.ts'
import { type Failure, type Phase, clientsIn, phasesAfter, waitOf } from './phase.ts'
import { planStart } from './plan-start.ts'

/** Grace period for in-flight requests at shutdown. A slow leadership transfer uses up at most half of it. */
const DRAIN_MS = 1000
/** A disk that corrupts each new copy must not keep the other members busy. */
const PAUSE_MS_PER_RECOVERY = 1000
const PAUSE_MS_MAX = 60_000

/** `removed` and `fatal` only inform the host: the supervisor stops the member. */
export interface SupervisorPorts extends Omit<AutoPorts, keyof PhasePorts> {
  readonly frontend: Pick<Frontend, keyof Frontend>
  /** Called when a phase has begun. */
  entered(phase: Phase): void
}

/** Takes a member through its phases. It holds the lock and the listeners from the first to the last, also across a repair. */
export class Supervisor {
  #config: ServerConfig
  readonly #paths: DataPaths
  readonly #ports: SupervisorPorts & AutoPorts
  /** Its reason says how to stop. */
  readonly #stopping = new AbortController()
  /** Aborts when the open member is to give up its identity. */
  #rejoining = new AbortController()
  /** Aborts when the open member has found the successor of its cluster. Its reason says what to do. */
  #replaced = new AbortController()
  #phase: Phase = { is: 'locking' }
  #reportedWait: string | undefined
  #lock: MemberLock | undefined
  /** Why the open member has stopped, if a repair may help. */
  #corruption: Failure | undefined
  /** The repairs and changes of identity since the member was last ready. */
  #recoveries = 0

  constructor(config: ServerConfig, ports: SupervisorPorts) {
    this.#config = config
    this.#paths = dataPaths(config.dataDir, config.walDir)
    setMaxListeners(0, this.#stopping.signal)
    this.#ports = {
      ...ports,
      stopSignal: this.#stopping.signal,
      reportWait: (text) => (this.#reportedWait = text),
      servePeers: (handle) => ports.frontend.servePeers(handle),
      removed: () => void this.#removed(() => ports.removed()),
      fatal: (error) => {
        if (corruptionIn(error) !== undefined && !this.#stopping.signal.aborted)
          this.#corruption ??= { error }
        else {
          ports.fatal(error)
          this.stop('suddenly')
        }
      },
    }
  }

  get phase(): Phase {
    return this.#phase
  }

  /** Ends `run`, in any phase. A sudden stop transfers no leadership, so peers have to detect the loss. */
  stop(how: 'gracefully' | 'suddenly'): void {
    this.#stopping.abort(how)
  }

  /**
   * Resolves when the member has been stopped or removed, and its sockets and files are closed.
   *
   * @throws the error with which a start has failed, or the files could not be closed
   */
  async run(): Promise<void> {
    let phase = this.#phase
    try {
      while (phase.is !== 'stopped') {
        const current = phase
        phase = await this.#runPhase(current).catch((error: unknown) => this.#after(current, { error }))
        if (!phasesAfter[current.is].includes(phase.is)) phase = this.#failTransition(current, phase)
      }
    } finally {
      this.#phase = phase
      this.#ports.frontend.close()
      this.#lock?.release()
    }
    if (phase.failure !== undefined) throw phase.failure.error
  }

  /** @returns the next phase */
  async #runPhase(phase: Exclude<Phase, { is: 'stopped' }>): Promise<Phase> {
    const [config, paths, ports] = [this.#config, this.#paths, this.#ports]
    if (ports.stopSignal.aborted && phase.is !== 'draining') return this.#after(phase, undefined)
    this.#enter(phase)
    switch (phase.is) {
      case 'locking':
        this.#lock = await during('storage', () => lockStorage(paths, ports))
        during('storage', () => checkNotRestoring(config, paths, ports))
        return this.#plan()
      case 'bootstrapping':
        return { is: 'opening', from: await decideStart(config, ports) }
      case 'identifying':
        await during('storage', () => provideLog(config, paths, this.#lock!, ports))
        return this.#plan()
      case 'retiring':
        await this.#pauseBeforeRecovery()
        await during('storage', () => retire(config, paths, ports, phase.cause))
        return this.#plan()
      case 'repairing':
        await this.#pauseBeforeRecovery()
        return {
          is: 'opening',
          from: await repairDatabase(config, ports, this.#lock!, phase.cause, this.#recoveries === 1),
        }
      case 'opening': {
        this.#corruption = undefined
        this.#rejoining = new AbortController()
        this.#replaced = new AbortController()
        const member = await Member.open(config, ports, this.#lock!, phase.from)
        // Forcing a new cluster again would split off the members that have joined since.
        this.#config = { ...config, forceNewCluster: false }
        return { is: 'joining', member }
      }
      case 'joining':
        if (config.initialClusterState === 'auto') this.#watchForSuccessor()
        return this.#whileOpen(phase.member, (signal) => join(phase.member, signal))
      case 'stranded':
      case 'behind':
        ports.logger.warn(
          phase.is === 'stranded'
            ? 'serving clients before this member is ready; its data may be stale'
            : 'rejecting clients until this member has caught up with its cluster',
          { 'cluster-id': hexId(phase.member.cluster.id) },
        )
        return this.#whileOpen(phase.member, () =>
          phase.joined.then(() => ({ is: 'ready', member: phase.member })),
        )
      case 'ready':
        this.#recoveries = 0
        if (config.becomeVoter || config.initialClusterState === 'auto') void promote(phase.member, ports)
        return this.#whileOpen(phase.member, () => new Promise(() => undefined))
      case 'replaced':
        ports.logger.warn('waiting to join or found the cluster', {
          reason: String(this.#replaced.signal.reason),
        })
        // It may have served clients as a stranded member.
        await ports.frontend.drain({ graceMs: 0, isFinal: false })
        return this.#whileOpen(phase.member, () => new Promise(() => undefined))
      case 'draining':
        // After a failure, the backend may no longer be writable.
        await this.#drain(phase).catch((error: unknown) => phase.failure ?? Promise.reject(error))
        if (this.#rejoining.signal.aborted) during('storage', () => giveUpIdentity(paths, ports.disk))
        return ports.stopSignal.aborted ? { is: 'stopped', failure: undefined } : this.#plan(phase.failure)
    }
  }

  #watchForSuccessor(): void {
    const replaced = this.#replaced
    const hooks = {
      isReady: () => this.#phase.is === 'ready',
      onReplaced: (reason: string) => replaced.abort(reason),
    }
    void this.#departs((member) => watchForSuccessor(member, hooks))
  }

  /** @returns whether the open member gives up its identity */
  async #departs(decide: (member: Member) => Promise<boolean>): Promise<boolean> {
    const [phase, rejoining] = [this.#phase, this.#rejoining]
    if (!('member' in phase)) return false
    // A restart does not need a valid list.
    if (await decide(phase.member).catch(() => false)) rejoining.abort()
    return rejoining.signal.aborted
  }

  async #removed(tellHost: () => void): Promise<void> {
    if (this.#config.initialClusterState === 'auto' && (await this.#departs(isWantedAgain))) return
    tellHost()
    this.stop('gracefully')
  }

  #enter(phase: Phase): void {
    const { clock, frontend } = this.#ports
    const sinceMs = clock.monotonicMs()
    this.#phase = phase
    this.#reportedWait = undefined
    const seconds = (): number => Math.floor((clock.monotonicMs() - sinceMs) / 1000)
    frontend.serve({
      phase: phase.is,
      clients: clientsIn[phase.is],
      member: 'member' in phase ? phase.member : undefined,
      describe: () => `${phase.is} for ${seconds()}s: ${this.#reportedWait ?? waitOf(phase)}`,
    })
    this.#ports.entered(phase)
  }

  /** The way out of a phase that has failed, or was told to stop. */
  #after(phase: Phase, failure: Failure | undefined): Phase {
    if (phase.is === 'draining') return { is: 'stopped', failure }
    if ('member' in phase)
      return { is: 'draining', member: phase.member, failure: this.#corruption ?? failure }
    if (this.#stopping.signal.aborted) return { is: 'stopped', failure: undefined }
    if (phase.is === 'opening' && this.#config.initialClusterState === 'auto')
      logClusterId(this.#paths, this.#ports)
    return this.#lock === undefined ? { is: 'stopped', failure } : this.#plan(failure)
  }

  /** An illegal transition is fatal. Throwing instead would release the directory lock while the member's files are open. */
  #failTransition(from: Phase, to: Phase): Phase {
    const error = new Error(`illegal transition from phase ${from.is} to ${to.is}`)
    this.#ports.fatal(error)
    return this.#after('member' in to ? to : from, { error })
  }

  #plan(failure?: Failure): Phase {
    const [paths, { disk }] = [this.#paths, this.#ports]
    const volume = during('storage', () => ({
      hasLog: Wal.exists(disk, paths.wal),
      isEtcd: isBboltFile(disk, paths.db),
      isUnsettled: isChangingIdentity(this.#config, paths, this.#ports),
    }))
    return planStart(volume, this.#config, failure && { ...failure, in: this.#phase.is })
  }

  async #pauseBeforeRecovery(): Promise<void> {
    const { clock, stopSignal } = this.#ports
    const pauseMs = Math.min(this.#recoveries++ * PAUSE_MS_PER_RECOVERY, PAUSE_MS_MAX)
    if (pauseMs > 0) await clock.sleep(pauseMs, stopSignal)
    stopSignal.throwIfAborted()
  }

  /** Waits for `work`, unless the member fails, is replaced or is told to stop. Its signal aborts when the phase ends. */
  async #whileOpen(member: Member, work: (signal: AbortSignal) => Promise<Phase>): Promise<Phase> {
    const ended = new AbortController()
    const stops = [this.#stopping.signal, this.#rejoining.signal, member.parts.tasks.signal]
    const signals = this.#phase.is === 'replaced' ? stops : [...stops, this.#replaced.signal]
    let interrupt = (): void => undefined
    try {
      const next = await new Promise<Phase | void>((resolve, reject) => {
        interrupt = () => resolve()
        for (const signal of signals) signal.addEventListener('abort', interrupt)
        if (signals.some(({ aborted }) => aborted)) resolve()
        else work(ended.signal).then(resolve, reject)
      })
      if (stops.some(({ aborted }) => aborted)) return this.#after(this.#phase, undefined)
      return next ?? { is: 'replaced', member }
    } finally {
      for (const signal of signals) signal.removeEventListener('abort', interrupt)
      ended.abort()
    }
  }

  async #drain({ member, failure }: Extract<Phase, { is: 'draining' }>): Promise<void> {
    const { clock, frontend, stopSignal } = this.#ports
    const startedMs = clock.monotonicMs()
    try {
      if (failure === undefined && stopSignal.reason === 'gracefully') await member.endStreams()
      else member.parts.streams.end()
      const drained = new AbortController()
      void member.failWithoutQuorum(drained.signal)
      const graceMs = Math.max(DRAIN_MS / 2, startedMs + DRAIN_MS - clock.monotonicMs())
      await frontend.drain({ graceMs, isFinal: stopSignal.aborted })
      drained.abort()
    } finally {
      await member.stop()
    }
  }
}

async function join(member: Member, signal: AbortSignal): Promise<Phase> {
  const { parts } = member
  await member.start()
  if (signal.aborted) return { is: 'draining', member, failure: undefined }
  parts.tasks.track(watchForRemoval(parts))
  const joined = member.join()
  if (!(await Promise.race([joined, untilStranded(parts, signal)])))
    return joined.then(() => ({ is: 'ready', member }))
  const mayServe = hasBeenCurrent(parts) && (parts.authStore.isEnabled || !parts.config.requireAuth)
  return { is: mayServe ? 'stranded' : 'behind', member, joined }
}
