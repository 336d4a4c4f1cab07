import {
  ConcurrentHistory,
  type HistoryCall,
  changesStore,
  compareAndSet,
} from '../checkers/concurrent-history.ts'
import type { TlsFiles } from '../clients/grpc-client.ts'
import { HistoryClient } from './history-client.ts'
import type { KvResult, TxnOperation } from '../model/kv-types.ts'
import { CompareResult, CompareTarget, type KvCall } from '../model/kv-types.ts'
import { type Scope, freeAfter } from '../base/scope.ts'
import { SeededRandom } from '../base/seeded-random.ts'

/** One iteration of a client's loop. Resolves to whether it got a response. */
export type WorkloadStep = (client: HistoryClient) => Promise<boolean>

export interface WorkloadOptions {
  /** `host:port` of the eligible members. Called before every request. */
  readonly endpoints: () => readonly string[]
  /** Default: plaintext. */
  readonly tls?: TlsFiles | undefined
  /** Called once per client. */
  readonly step: (client: HistoryClient) => WorkloadStep
  /** Default: 8. */
  readonly clients?: number
  /** Whether client `i` uses only member `i` modulo the cluster size. By default, clients use any member. */
  readonly pinned?: boolean
  readonly seed?: number
  /** The maximum pause between two steps. Default: 60, which leaves CPU time for other tests. */
  readonly pauseMsMax?: number
  /** Default: 2,000. */
  readonly timeoutMs?: number
}

const PAUSE_AFTER_FAILURE_MS = 30

/** Clients that send requests to a cluster throughout its faults, and record the history. */
export class Workload {
  readonly history = new ConcurrentHistory()
  readonly #options: WorkloadOptions
  readonly #running: Promise<void>[] = []
  readonly #waiters = new Set<(call: HistoryCall) => void>()
  #stopped = false
  #failure: unknown
  #finals = 0

  private constructor(options: WorkloadOptions) {
    this.#options = options
  }

  /** Starts the clients; they stop at the end of `scope` at the latest. */
  static start(scope: Scope, options: WorkloadOptions): Workload {
    const workload = new Workload(options)
    const random = new SeededRandom(options.seed ?? 1)
    for (let i = 0; i < (options.clients ?? 8); i++) {
      const client = workload.#client(`c${i}`, random.fork(), options.pinned === true ? i : undefined)
      workload.#running.push(workload.#run(client))
    }
    freeAfter(scope, async () => {
      workload.#stopped = true
      await Promise.all(workload.#running)
    })
    return workload
  }

  /**
   * Waits until `changes` writes that start from now on have been acknowledged.
   * @returns the time that this took
   */
  async acknowledged(changes: number, timeoutMs: number): Promise<number> {
    const startMs = performance.now()
    let left = changes
    let timer: NodeJS.Timeout | undefined
    let count: ((call: HistoryCall) => void) | undefined
    try {
      await new Promise<void>((resolve, reject) => {
        timer = setTimeout(() => {
          reject(
            new Error(`only ${changes - left} of ${changes} changes were acknowledged in ${timeoutMs} ms`),
          )
        }, timeoutMs)
        count = ({ begunMs, outcome }) => {
          if (begunMs < startMs || outcome.kind !== 'answered' || !changesStore(outcome.answer)) return
          if (--left === 0) resolve()
        }
        this.#waiters.add(count)
      })
    } finally {
      clearTimeout(timer)
      if (count !== undefined) this.#waiters.delete(count)
    }
    return performance.now() - startMs
  }

  /** Stops the clients after their current calls. */
  async stop(): Promise<void> {
    this.#stopped = true
    await Promise.all(this.#running)
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Makes a recorded call to one member, while the clients run or after they have stopped. */
  async call(endpoint: string, call: KvCall, timeoutMs?: number): Promise<HistoryCall> {
    const client = new HistoryClient({
      name: `final${this.#finals++}`,
      history: this.history,
      random: new SeededRandom(0),
      endpoints: () => [endpoint],
      tls: this.#options.tls,
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
    })
    try {
      return await client.call(call)
    } finally {
      client.close()
    }
  }

  #client(name: string, random: SeededRandom, pinnedTo: number | undefined): HistoryClient {
    const { endpoints, tls, timeoutMs } = this.#options
    return new HistoryClient({
      name,
      history: this.history,
      random,
      endpoints: () => {
        const all = endpoints()
        const one = pinnedTo === undefined ? undefined : all[pinnedTo % all.length]
        return one === undefined ? all : [one]
      },
      tls,
      pinned: pinnedTo !== undefined,
      ended: (call) => {
        for (const tell of this.#waiters) tell(call)
      },
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
    })
  }

  async #run(client: HistoryClient): Promise<void> {
    try {
      const step = this.#options.step(client)
      while (!this.#stopped) {
        const isAnswered = await step(client)
        const pauseMsMax = this.#options.pauseMsMax ?? 60
        await pause(isAnswered ? client.random.below(pauseMsMax + 1) : PAUSE_AFTER_FAILURE_MS)
      }
    } catch (error) {
      this.#failure ??= error
      this.#stopped = true
    } finally {
      client.close()
    }
  }
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

/**
 * Registers: reads, puts, deletes and compare-and-set of a few keys, and serializable reads. After an unknown
 * outcome a client reads before it writes again.
 */
export function registerSteps(keys = 10): (client: HistoryClient) => WorkloadStep {
  return ({ name, random }) => {
    let written = 0
    let mustRead = true
    let known = new Map<string, string | undefined>()
    return async (client) => {
      const key = `register/${random.below(keys)}`
      const value = `${name}:${written}`
      const makeCall = random.weighted<() => KvCall>([
        [mustRead ? 1 : 3, () => ({ kind: 'range', key })],
        [mustRead ? 0 : 1, () => ({ kind: 'range', key, serializable: true })],
        [mustRead ? 0 : 3, () => ({ kind: 'put', key, value })],
        [mustRead ? 0 : 1, () => ({ kind: 'deleteRange', key })],
        [mustRead ? 0 : 4, () => compareAndSet(key, known.get(key), value)],
      ])
      const call = makeCall()
      if (call.kind === 'put' || call.kind === 'txn') written += 1
      const { outcome } = await client.call(call)
      mustRead = outcome.kind === 'unknown'
      if (outcome.kind !== 'answered') {
        known = new Map()
        return false
      }
      known.set(key, valueAfter(call, outcome.answer))
      return true
    }
  }
}

function valueAfter(call: KvCall, answer: KvResult): string | undefined {
  if (answer.kind === 'range') return answer.kvs[0]?.value
  if (call.kind === 'put') return call.value
  if (answer.kind !== 'txn' || call.kind !== 'txn') return undefined
  const [put] = call.success
  if (answer.succeeded) return put?.kind === 'put' ? put.value : undefined
  const [found] = answer.responses
  return found?.kind === 'range' ? found.kvs[0]?.value : undefined
}

/** A list of this length is retired, and a new one is started. */
const LIST_LENGTH_MAX = 60

/**
 * Lists: each transaction reads and appends to between one and four lists, which are stored as space-separated
 * elements. It reads first, and appends only if nothing has changed since.
 */
export function listSteps(lists = 6): (client: HistoryClient) => WorkloadStep {
  const generations = Array.from({ length: lists }, () => 0)
  return ({ name, random }) => {
    let written = 0
    return async (client) => {
      const indexes = new Set(Array.from({ length: random.between(1, 4) }, () => random.below(lists)))
      const keys = [...indexes].map((index) => ({ index, key: `list/${index}/${generations[index]}` }))
      const reads: TxnOperation[] = keys.map(({ key }) => ({ kind: 'range', key }))
      const first = await client.call({ kind: 'txn', compare: [], success: reads, failure: [] })
      if (first.outcome.kind !== 'answered' || first.outcome.answer.kind !== 'txn') return false
      if (random.chance(0.2)) return true
      const element = `${name}:${written++}`
      const found = first.outcome.answer.responses.map((response) =>
        response.kind === 'range' ? response.kvs[0] : undefined,
      )
      const appends = keys.flatMap(({ index, key }, i): TxnOperation[] => {
        const list = found[i]?.value
        if (list !== undefined && list.split(' ').length >= LIST_LENGTH_MAX) {
          if (key === `list/${index}/${generations[index]}`)
            generations[index] = (generations[index] ?? 0) + 1
        }
        const isRead = i > 0 && random.chance(0.3)
        return isRead
          ? []
          : [{ kind: 'put', key, value: list === undefined ? element : `${list} ${element}` }]
      })
      const compare = keys.map(({ key }, i) => ({
        key,
        result: CompareResult.equal,
        target: CompareTarget.mod,
        number: BigInt(found[i]?.modRevision ?? 0),
      }))
      const success = [...reads, ...appends]
      const { outcome } = await client.call({ kind: 'txn', compare, success, failure: reads })
      return outcome.kind === 'answered'
    }
  }
}

/**
 * All operations that produce events, except leases: puts and deletes of the keys `k/000` and so on, and txns that
 * put up to `txnPutsMax` consecutive keys and delete some others.
 */
export function mixedSteps({ keys = 50, txnPutsMax = 6, valueBytes = 0 } = {}): (
  client: HistoryClient,
) => WorkloadStep {
  const nameOf = (index: number): string => `k/${String(index).padStart(3, '0')}`
  return ({ name, random }) => {
    let written = 0
    // Unique, so that each event can be traced to its write.
    const value = (): string => `${name}:${written++} `.padEnd(valueBytes, '.')
    const txn = (): KvCall => {
      const first = random.below(keys - txnPutsMax - 9)
      const puts = Array.from({ length: random.between(1, txnPutsMax) }, (_, i): TxnOperation => {
        return { kind: 'put', key: nameOf(first + i), value: value() }
      })
      const from = first + txnPutsMax + random.below(5)
      const rangeEnd = nameOf(from + random.between(1, 4))
      const remove = { kind: 'deleteRange', key: nameOf(from), rangeEnd } as const
      const success = random.chance(0.5) ? [...puts, remove] : [remove, ...puts]
      return { kind: 'txn', compare: [], success, failure: [] }
    }
    return async (client) => {
      const key = nameOf(random.below(keys))
      const makeCall = random.weighted<() => KvCall>([
        [5, () => ({ kind: 'put', key, value: value() })],
        [2, () => ({ kind: 'deleteRange', key })],
        [2, txn],
        [1, () => ({ kind: 'range', key })],
      ])
      const { outcome } = await client.call(makeCall())
      return outcome.kind === 'answered'
    }
  }
}
