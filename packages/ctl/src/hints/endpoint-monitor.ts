import type { ConnectionEvent, EndpointProblem, TlsOptions } from '@etcd-ts/client'

/** An endpoint that takes longer than this to connect is probed. */
const SLOW_CONNECT_MS = 300
/** How long a probe may run before its endpoint counts as silent. */
const PROBE_MS_MIN = 750
/** While attempts keep failing, the cause may change. */
const REPROBE_MS = 3000
/** The longest election timeout with default flags. */
const ELECTION_MS = 2000

interface Probe {
  readonly startedMs: number
  readonly abort: AbortController
  readonly result: Promise<EndpointProblem | undefined>
  isDone: boolean
}

export interface Diagnosis {
  readonly endpoint: string
  readonly isConnected: boolean
  readonly problem: EndpointProblem | undefined
}

/**
 * Follows the connections to one cluster. It probes an endpoint as soon as connecting fails or stalls, so that the
 * cause is known by the time that the command gives up.
 */
export class EndpointMonitor {
  readonly tls: TlsOptions | undefined
  readonly #isConnected = new Map<string, boolean>()
  readonly #probes = new Map<string, Probe>()

  constructor(tls: TlsOptions | undefined) {
    this.tls = tls
  }

  get hasConnection(): boolean {
    return [...this.#isConnected.values()].includes(true)
  }

  onConnection({ endpoint, state }: ConnectionEvent): void {
    this.#isConnected.set(endpoint, state === 'connected')
    const probe = this.#probes.get(endpoint)
    if (state === 'connected') {
      probe?.abort.abort()
      this.#probes.delete(endpoint)
    } else if (state === 'connecting') {
      setTimeout(() => this.#isConnected.get(endpoint) || this.#probeOf(endpoint), SLOW_CONNECT_MS).unref()
    } else {
      if (probe?.isDone && performance.now() - probe.startedMs > REPROBE_MS) this.#probes.delete(endpoint)
      this.#probeOf(endpoint)
    }
  }

  /**
   * @param isEach whether the command needs every endpoint. Otherwise its requests go to the connected ones, and the
   * others matter only if there is none.
   */
  diagnose(isEach: boolean): Promise<Diagnosis[]> {
    const all = [...this.#isConnected]
    const connected = all.filter(([, isConnected]) => isConnected)
    return Promise.all(
      (isEach || connected.length === 0 ? all : connected).map(async ([endpoint, isConnected]) => {
        const { startedMs, abort, result } = isConnected ? this.#start(endpoint) : this.#probeOf(endpoint)
        const timer = setTimeout(
          () => abort.abort(),
          Math.max(0, startedMs + PROBE_MS_MIN - performance.now()),
        )
        const found = await result.finally(() => clearTimeout(timer))
        // The command's own connection proves that the host resolves and is reachable.
        const problem = found && isConnected && abort.signal.aborted ? { kind: 'silent' as const } : found
        // A probe that was cut short by a successful connection has found nothing.
        const hasRecovered = !isConnected && this.#isConnected.get(endpoint)
        return { endpoint, isConnected, problem: hasRecovered ? undefined : problem }
      }),
    )
  }

  /**
   * Diagnoses a command that is still running. Once it is connected, it may be merely slow or idle, so only the lack of
   * a leader counts, and only if that outlasts an election on all connected endpoints.
   */
  async diagnoseWait(): Promise<Diagnosis[]> {
    const found = await this.diagnose(false)
    if (!found.some(({ isConnected }) => isConnected)) return found
    if (!found.every(lacksLeader)) return []
    await new Promise((resolve) => setTimeout(resolve, ELECTION_MS).unref())
    const later = await this.diagnose(false)
    return later.every(lacksLeader) ? later : []
  }

  #probeOf(endpoint: string): Probe {
    const probe = this.#probes.get(endpoint) ?? this.#start(endpoint)
    this.#probes.set(endpoint, probe)
    return probe
  }

  #start(endpoint: string): Probe {
    const abort = new AbortController()
    const result = Promise.all([import('@etcd-ts/client'), import('../connection/tunnel.ts')])
      .then(([{ probeEndpoint }, { openTunnel }]) =>
        probeEndpoint(endpoint, { tls: this.tls, signal: abort.signal, openTunnel }),
      )
      .catch(() => undefined) // a hint must never replace the command's own result
      .finally(() => (probe.isDone = true))
    const probe: Probe = { startedMs: performance.now(), abort, result, isDone: false }
    return probe
  }
}

function lacksLeader({ problem }: Diagnosis): boolean {
  return problem?.kind === 'noLeader'
}
