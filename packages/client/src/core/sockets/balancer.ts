import { errorReason } from '@etcd-ts/api'
import { Code, GrpcClient, GrpcError, type GrpcClientOptions } from '@etcd-ts/grpc'
import { type Clock, defaultRandom, type Timer, factorBetween } from '../clock.ts'
import type { Log } from '../log.ts'
import { dial, type DialOptions } from './dial.ts'
import type { EndpointProblem, UnavailableEndpoint } from './endpoint-problem.ts'
import { authorityOf, parseEndpoint, type Endpoint } from './endpoint.ts'
import { checkHealth } from './grpc-health.ts'
import { HealthChecks } from './health-checks.ts'
import { Health } from './health.ts'
import { probeEndpoint, type ProbeOptions } from './probe.ts'
import { unavailableText } from './unavailable-text.ts'

/** A step of a connection attempt. */
export interface ConnectionEvent {
  /** As it was given to the client. */
  readonly endpoint: string
  /** Each `connecting` is followed by one of the others, unless the server stays silent. */
  readonly state: 'connecting' | 'connected' | 'failed'
}

export interface BalancerOptions extends DialOptions {
  /** Applied to every connection. */
  readonly grpc: Omit<GrpcClientOptions, 'connect' | 'authority'>
  /** Called with a log line when a connection attempt succeeds or fails. */
  readonly onLog?: (text: string) => void
  readonly log?: Log
  readonly onReconnected?: () => void
  readonly onConnection?: (event: ConnectionEvent) => void
  /** A failed connection attempt fails the waiting calls with Unavailable, and the next call dials again. Default: false. */
  readonly failFast?: boolean
  /** Leaves members that make no progress, probes endpoints that cannot be connected to, and warns of endless waits. Default: false. */
  readonly healthChecks?: boolean
}

const BACKOFF_FIRST_MS = 100
const BACKOFF_MAX_MS = 3_000
const BACKOFF_FACTOR = 1.6
/** An endpoint that its user avoids comes after those that do not serve, and before silent ones. See `Health.penalty`. */
const AVOIDED_PENALTY = 2.5
/** An endpoint that has rejected the call comes after those on probation, and after others with the same penalty. */
const rejectedPenalty = (penalty: number): number => Math.max(penalty, 1) + 0.25
const PROBE_TIMEOUT_MS = 2_000
/**
 * A call without a timeout logs a warning after it has waited this long for a connection. A program with a wrong
 * endpoint would otherwise hang without saying why.
 */
const WARNING_MS = 10_000

interface Waiter {
  readonly resolve: (client: GrpcClient) => void
  readonly reject: (error: GrpcError) => void
  readonly stop: () => void
}

/** Why connection attempts fail. */
interface Failure {
  readonly message: string
  problem: EndpointProblem
  /** A probe is running, or has reached a conclusion before its timeout. */
  isProbed: boolean
}

/** One endpoint and its connection. */
interface Link {
  readonly endpoint: Endpoint
  readonly client: GrpcClient
  readonly health: Health
  dialing: boolean
  wasConnected: boolean
  /** Set if the latest connection attempt has failed. */
  failure: Failure | undefined
  /** Set while the endpoint is avoided. */
  avoidedUntilMs?: number
}

/**
 * Balances calls round-robin over the connected endpoints. The first call dials all of them. While none is connected,
 * calls wait and the balancer redials with exponential backoff.
 */
export class Balancer {
  #links: readonly Link[] = []
  readonly #newLink: (text: string) => Link
  readonly #onLog: (text: string) => void
  readonly #log: Log | undefined
  readonly #onReconnected: BalancerOptions['onReconnected']
  readonly #onConnection: BalancerOptions['onConnection']
  readonly #clock: Clock
  readonly #failsFast: boolean
  readonly #route: Pick<ProbeOptions, 'tls' | 'openTunnel'>
  readonly #healthChecks: HealthChecks | undefined
  readonly #probes = new Set<AbortController>()
  readonly #timers = new Set<Timer>()
  readonly #waiters = new Set<Waiter>()
  #next = 0
  /** By its `rejectedBy`, a rejected call's own round robin. Authorities do not suffice: Unix sockets all have the same. */
  readonly #nextOfCall = new WeakMap<object, number>()
  #closed = false
  /** Whether the current outage has been logged. */
  #hasWarned = false
  /** Included in the error of a call that times out waiting for a connection. */
  #lastError = ''

  constructor(
    endpoints: readonly string[],
    {
      grpc,
      log,
      onLog,
      onConnection,
      onReconnected,
      failFast = false,
      healthChecks = false,
      ...options
    }: BalancerOptions,
  ) {
    this.#failsFast = failFast
    this.#onLog = onLog ?? (() => undefined)
    this.#log = log
    this.#onReconnected = onReconnected
    this.#onConnection = onConnection
    this.#clock = options.clock
    this.#route = { tls: options.tls, openTunnel: options.openTunnel }
    if (healthChecks) {
      this.#healthChecks = new HealthChecks({
        clock: options.clock,
        log,
        members: () => this.#links.map(({ health }) => health),
        dial: () => this.#dialMissing(),
      })
    }
    this.#newLink = (text) => {
      const endpoint = parseEndpoint(text)
      const connect = () => dial(endpoint, options)
      const client = new GrpcClient({ ...grpc, connect, authority: authorityOf(endpoint) })
      return {
        endpoint,
        client,
        health: new Health(client, () => checkHealth(client)),
        dialing: false,
        wasConnected: false,
        failure: undefined,
      }
    }
    this.setEndpoints(endpoints)
  }

  /** Replaces the endpoints. Calls in progress on a removed endpoint continue, and `close` does not end them. */
  setEndpoints(endpoints: readonly string[]): void {
    const before = this.#links
    this.#links = endpoints.map(
      (text) => before.find(({ endpoint }) => endpoint.text === text) ?? this.#newLink(text),
    )
    for (const link of before) if (!this.#links.includes(link)) link.client.drain()
    if (this.#waiters.size > 0) this.#dialMissing()
  }

  /**
   * For `durationMs`, uses the endpoint of `client` only if no other one is connected.
   *
   * @returns whether an endpoint is left that is neither avoided nor known to be unreachable
   */
  avoid(client: GrpcClient, durationMs: number): boolean {
    const link = this.#links.find((each) => each.client === client)
    if (link !== undefined) link.avoidedUntilMs = this.#clock.monotonicMs() + durationMs
    return this.#links.some(
      (each) => each.failure === undefined && !each.health.isSilent && !this.#isAvoided(each),
    )
  }

  get clients(): GrpcClient[] {
    return this.#links.map(({ client }) => client)
  }

  /** The endpoints that are known to be unable to serve requests. */
  unavailableEndpoints(): UnavailableEndpoint[] {
    return this.#links.flatMap((link) => {
      const problem = problemOf(link)
      return problem === undefined ? [] : [{ endpoint: link.endpoint.text, ...problem }]
    })
  }

  /**
   * Returns the next connected client, or undefined if there is none. Also dials the endpoints that are disconnected.
   *
   * @param rejectedBy the authorities of the endpoints that have rejected the call
   */
  ready(rejectedBy?: ReadonlySet<string>): GrpcClient | undefined {
    const client = this.#nextConnected(rejectedBy)
    this.#dialMissing()
    if (client !== undefined) this.#healthChecks?.start()
    return client
  }

  /**
   * Waits for a connection and returns its client.
   *
   * @throws GrpcError DeadlineExceeded after `timeoutMs`; Cancelled if `signal` aborts
   */
  pick(timeoutMs: number, signal?: AbortSignal, rejectedBy?: ReadonlySet<string>): Promise<GrpcClient> {
    const ready = this.ready(rejectedBy)
    if (ready && timeoutMs > 0) return Promise.resolve(ready)
    return new Promise((resolve, reject) => {
      const fail = (code: Code, text: string): void => {
        this.#waiters.delete(waiter)
        waiter.stop()
        reject(new GrpcError(code, text, { unprocessed: true }))
      }
      const onTimeout = (): void => fail(Code.DeadlineExceeded, `latest balancer error: ${this.#lastError}`)
      const onAbort = (): void => fail(Code.Cancelled, 'context canceled')
      const timer = timeoutMs < Infinity ? this.#clock.setTimer(timeoutMs, onTimeout) : this.warnLater()
      signal?.addEventListener('abort', onAbort)
      const stop = (): void => {
        timer?.cancel()
        signal?.removeEventListener('abort', onAbort)
      }
      const waiter: Waiter = { resolve, reject, stop }
      if (this.#closed) fail(Code.Cancelled, 'grpc: the client connection is closing')
      else if (signal?.aborted === true) onAbort()
      else this.#waiters.add(waiter)
    })
  }

  /** Closes all connections and fails the calls that are waiting for one. */
  close(): void {
    this.#closed = true
    this.#healthChecks?.stop()
    for (const probe of this.#probes) probe.abort()
    for (const timer of this.#timers) timer.cancel()
    for (const { client } of this.#links) client.close()
    this.#rejectWaiters(Code.Cancelled, 'grpc: the client connection is closing')
  }

  /** A call without a timeout, such as a watch, has no error that could say why it waits. */
  warnLater(): Timer | undefined {
    if (this.#healthChecks === undefined) return undefined
    return this.#clock.setTimer(WARNING_MS, () => {
      const unavailable = this.unavailableEndpoints()
      if (this.#hasWarned || unavailable.length === 0) return
      this.#hasWarned = true
      this.#log?.warn(`still waiting for an endpoint: ${unavailableText(unavailable)}`)
    })
  }

  #takeWaiters(): Waiter[] {
    const waiters = [...this.#waiters]
    this.#waiters.clear()
    return waiters
  }

  #rejectWaiters(code: Code, message: string): void {
    for (const { reject, stop } of this.#takeWaiters()) {
      stop()
      reject(new GrpcError(code, message, { unprocessed: true }))
    }
  }

  #isAvoided({ avoidedUntilMs }: Link): boolean {
    return avoidedUntilMs !== undefined && this.#clock.monotonicMs() < avoidedUntilMs
  }

  #nextConnected(rejectedBy?: ReadonlySet<string>): GrpcClient | undefined {
    let chosen: number | undefined
    let lowest = Infinity
    const next = (rejectedBy && this.#nextOfCall.get(rejectedBy)) ?? this.#next
    for (let i = 0; i < this.#links.length && lowest > 0; i++) {
      const at = (next + i) % this.#links.length
      const link = this.#links[at]!
      let penalty = Math.max(link.health.penalty, this.#isAvoided(link) ? AVOIDED_PENALTY : 0)
      if (rejectedBy?.has(link.client.authority) === true) penalty = rejectedPenalty(penalty)
      if (!link.client.connected || penalty >= lowest) continue
      chosen = at
      lowest = penalty
    }
    if (chosen === undefined) return undefined
    this.#next = chosen + 1
    if (rejectedBy !== undefined) this.#nextOfCall.set(rejectedBy, chosen + 1)
    return this.#links[chosen]!.client
  }

  #dialMissing(): void {
    for (const link of this.#links) {
      if (!link.dialing && !link.client.connected && !this.#closed) this.#dial(link, BACKOFF_FIRST_MS)
    }
  }

  #dial(link: Link, backoffMs: number): void {
    const endpoint = link.endpoint.text
    link.dialing = true
    this.#healthChecks?.start()
    this.#onConnection?.({ endpoint, state: 'connecting' })
    link.client.connect().then(
      () => {
        link.dialing = false
        link.failure = undefined
        this.#hasWarned = false
        if (!this.#links.includes(link)) return
        this.#onLog(`connected to ${endpoint}`)
        this.#log?.event('info', `${link.wasConnected ? 'reconnected' : 'connected'} to ${endpoint}`)
        if (link.wasConnected) this.#onReconnected?.()
        link.wasConnected = true
        this.#onConnection?.({ endpoint, state: 'connected' })
        for (const { resolve, stop } of this.#takeWaiters()) {
          stop()
          resolve(this.#nextConnected() ?? link.client)
        }
      },
      (error: unknown) => {
        if (!this.#links.includes(link)) return
        this.#lastError = `last connection error: ${(error as Error).message}`
        this.#onLog(`cannot connect to ${endpoint}: ${(error as Error).message}`)
        if (this.#closed) return
        void this.#recordFailure(link, (error as Error).message)
        this.#onConnection?.({ endpoint, state: 'failed' })
        if (this.#failsFast) {
          link.dialing = false
          this.#rejectWaiters(Code.Unavailable, (error as Error).message)
          return
        }
        const timer = this.#clock.setTimer(backoffMs * factorBetween(0.8, 1.2, defaultRandom), () => {
          this.#timers.delete(timer)
          this.#dial(link, Math.min(backoffMs * BACKOFF_FACTOR, BACKOFF_MAX_MS))
        })
        this.#timers.add(timer)
      },
    )
  }

  /** Finds the cause now, so that a call that times out later need not wait for it. Never rejects. */
  async #recordFailure(link: Link, message: string): Promise<void> {
    if (link.failure?.message !== message) {
      const detail = /desc = "(?:transport: )?(.*)"$/s.exec(message)?.[1] ?? message
      if (link.failure === undefined)
        this.#log?.event('warn', `cannot connect to ${link.endpoint.text}: ${detail}`)
      link.failure = { message, problem: { kind: 'unreachable', detail }, isProbed: false }
    }
    const { failure } = link
    if (this.#healthChecks === undefined || failure.isProbed) return
    failure.isProbed = true
    const probe = new AbortController()
    const timer = this.#clock.setTimer(PROBE_TIMEOUT_MS, () => probe.abort())
    this.#probes.add(probe)
    try {
      const problem = await probeEndpoint(link.endpoint.text, { ...this.#route, signal: probe.signal })
      if (problem !== undefined) failure.problem = problem
      failure.isProbed = !probe.signal.aborted
    } catch {
      // The connection attempt's own error remains.
    } finally {
      timer.cancel()
      this.#probes.delete(probe)
    }
  }
}

function problemOf({ client, health, failure }: Link): EndpointProblem | undefined {
  if (failure !== undefined) return failure.problem
  if (health.isOverdue) return { kind: 'silent' }
  const hasNoLeader = client.connected && errorReason(client.lastStatus?.message ?? '') === 'noLeader'
  return hasNoLeader ? { kind: 'noLeader' } : undefined
}
