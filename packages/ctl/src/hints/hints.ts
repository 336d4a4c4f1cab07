/** Tells a person at a terminal why a command waits or has failed. */
import { ApiError } from '@etcd-ts/api'
import type { ClientOptions, EndpointProblem, TlsOptions } from '@etcd-ts/client'
import { printable } from '@etcd-ts/platform/terminal'
import { ExitError } from '../process/exit.ts'
import type { Io } from '../process/io.ts'
import { type Diagnosis, EndpointMonitor } from './endpoint-monitor.ts'
import { isPrefixFull } from './prefix-full.ts'
import { type ProblemText, problemText } from './problem-text.ts'

/** Many commands wait forever for a connection or a leader, so the cause is printed once they have waited this long. */
const PATIENCE_MS = 2000

const NO_CREDENTIALS: ProblemText = {
  cause: 'authentication is enabled, and the request had no credentials',
  advice: 'Add --user NAME, or set ETCDCTL_USER.',
}

/** By the `reason` of an ApiError. */
const ERROR_TEXTS: Readonly<Record<string, ProblemText>> = {
  noSpace: {
    cause: 'the store has reached its quota',
    advice: "Run 'etcdctl doctor' for the way out, and 'etcdctl du' to see what fills it.",
  },
  userEmpty: NO_CREDENTIALS,
  adminUserEmpty: NO_CREDENTIALS,
}

const PREFIX_FULL: ProblemText = {
  cause: 'the write does not fit into the limit of its prefix, and was not applied',
  advice:
    "Run 'etcdctl du PREFIX' to see what fills it. Delete keys and compact, or raise the limit in --quota-prefix-bytes.",
}

const TOO_SLOW: ProblemText = {
  cause: 'the request did not finish in time, although the cluster responds and reports a leader',
  advice:
    "A member may just have failed: run 'etcdctl doctor', or raise --command-timeout (--dial-timeout for logging in).",
}

export class Hints {
  readonly #io: Io
  /** By the prefix of the cluster's flags. */
  readonly #monitors = new Map<string, EndpointMonitor>()
  /** The kind of problem that was printed last, by endpoint. */
  readonly #shown = new Map<string, string>()
  #isCheckDue = false

  constructor(io: Io) {
    this.#io = io
  }

  /** Whether the command has come as far as opening a client. */
  get hasClient(): boolean {
    return this.#monitors.size > 0
  }

  /**
   * The client options that let this follow a client.
   *
   * @param warns whether hints may be printed while the command is still running
   */
  follow(
    tls: TlsOptions | undefined,
    prefix: string,
    warns: boolean,
  ): Pick<ClientOptions, 'onConnection' | 'onRetry'> {
    const monitor = this.#monitors.get(prefix) ?? new EndpointMonitor(tls)
    this.#monitors.set(prefix, monitor)
    const checkSoon = (): void => {
      if (!warns || this.#isCheckDue) return
      this.#isCheckDue = true
      setTimeout(() => void this.#explainWait(), PATIENCE_MS).unref()
    }
    return {
      onRetry: checkSoon,
      onConnection: (event) => {
        monitor.onConnection(event)
        if (!monitor.hasConnection) checkSoon()
        else if (event.state === 'connected' && this.#shown.delete(event.endpoint))
          this.#print(`connected to ${event.endpoint}.`)
      },
    }
  }

  /**
   * Prints the cause of the error that ended the command, unless it is unknown or was printed already.
   *
   * @param error has the client's error as its `cause`, or an AggregateError with those of several endpoints
   */
  async explain(error: unknown): Promise<void> {
    if (error instanceof ExitError && error.hint !== undefined) return this.#print(error.hint)
    const errors = chainOf(error)
    const reasons = errors.flatMap((each) => (each instanceof ApiError ? [each.reason] : []))
    if (errors.some(isPrefixFull)) return this.printText(PREFIX_FULL)
    const isTimeout = reasons.some((reason) => /^(contextDeadlineExceeded|timeout)/.test(reason))
    if (isTimeout || reasons.includes('noLeader') || errors.some(({ name }) => name === 'RpcError')) {
      const isEach = errors.some((each) => each instanceof AggregateError)
      const found = await this.#report((monitor) => monitor.diagnose(isEach))
      const isHealthy = found.every(({ isConnected, problem }) => isConnected && problem === undefined)
      if (isTimeout && found.length > 0 && isHealthy) this.printText(TOO_SLOW)
    }
    for (const text of new Set(reasons.map((reason) => ERROR_TEXTS[reason]))) if (text) this.printText(text)
  }

  async #explainWait(): Promise<void> {
    await this.#report((monitor) => monitor.diagnoseWait())
    this.#isCheckDue = false
  }

  /** Prints one line for each new problem, with all the endpoints that have it. */
  async #report(diagnose: (monitor: EndpointMonitor) => Promise<Diagnosis[]>): Promise<Diagnosis[]> {
    const reports = [...this.#monitors].map(async ([prefix, monitor]) => {
      const found = await diagnose(monitor)
      const groups = new Map<string, { problem: EndpointProblem; endpoints: string[] }>()
      for (const { endpoint, problem } of found) {
        if (!problem || problem.kind === this.#shown.get(endpoint)) continue
        this.#shown.set(endpoint, problem.kind)
        const key = JSON.stringify(problem)
        groups.set(key, { problem, endpoints: [...(groups.get(key)?.endpoints ?? []), endpoint] })
      }
      for (const { problem, endpoints } of groups.values())
        this.printText(problemText(problem, endpoints, monitor.tls, prefix))
      return found
    })
    return (await Promise.all(reports)).flat()
  }

  /** Prints one hint. */
  printText({ cause, advice }: ProblemText): void {
    this.#print(`${cause}. ${advice}`)
  }

  #print(text: string): void {
    this.#io.err(`${this.#io.program}: ${printable(text)}\n`)
  }
}

/** An error and all its causes. */
function chainOf(error: unknown): Error[] {
  if (!(error instanceof Error)) return []
  const causes: unknown[] = error instanceof AggregateError ? error.errors : [error.cause]
  return [error, ...causes.flatMap(chainOf)]
}
