import type { ConcurrentHistory, HistoryCall } from '../checkers/concurrent-history.ts'
import type { TlsFiles } from '../clients/grpc-client.ts'
import { GrpcKvClient } from '../clients/kv-clients.ts'
import type { KvCall } from '../model/kv-types.ts'
import type { SeededRandom } from '../base/seeded-random.ts'

export interface HistoryClientOptions {
  readonly name: string
  readonly history: ConcurrentHistory
  readonly random: SeededRandom
  /** `host:port` of the members that are currently eligible. */
  readonly endpoints: () => readonly string[]
  /** Default: plaintext. */
  readonly tls?: TlsFiles | undefined
  /** Whether the client stays with its member even when that does not respond. Default: false. */
  readonly pinned?: boolean
  /** Default: 2,000. */
  readonly timeoutMs?: number
  /** Called with each call once it has finished. */
  readonly ended?: (call: HistoryCall) => void
}

/** The probability of switching members without a failure. */
const MOVES = 0.02

/**
 * A client that makes one call at a time, and records it. Unless pinned, it switches members when one does not
 * respond, and occasionally at random.
 */
export class HistoryClient {
  readonly name: string
  readonly random: SeededRandom
  readonly #options: HistoryClientOptions
  readonly #clients = new Map<string, GrpcKvClient>()
  #endpoint: string | undefined
  #breaks = 0

  constructor(options: HistoryClientOptions) {
    this.name = options.name
    this.random = options.random
    this.#options = options
  }

  async call(call: KvCall): Promise<HistoryCall> {
    const endpoint = this.#pick()
    const timeoutMs = this.#options.timeoutMs ?? 2_000
    const kv = this.#client(endpoint)
    // Calls fail immediately while there is no connection, so wait for one instead of spinning.
    await kv.grpc.connected(timeoutMs).catch(() => undefined)
    const end = this.#options.history.begin(this.name, `${this.name} to ${endpoint} #${this.#breaks}`, call)
    const { answer } = await kv.call(call, timeoutMs)
    const entry = end(answer)
    this.#options.ended?.(entry)
    if (entry.outcome.kind === 'answered') return entry
    this.#breaks += 1
    if (this.#options.pinned !== true) this.#endpoint = undefined
    return entry
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
  }

  #pick(): string {
    const { pinned, endpoints, random } = this.#options
    const possible = endpoints()
    const isGone = this.#endpoint === undefined || !possible.includes(this.#endpoint)
    if (isGone || (pinned !== true && random.chance(MOVES))) {
      this.#endpoint = random.pick(possible)
      this.#breaks += 1
    }
    return this.#endpoint ?? random.pick(possible)
  }

  #client(endpoint: string): GrpcKvClient {
    let client = this.#clients.get(endpoint)
    if (client === undefined) {
      client = new GrpcKvClient(endpoint, this.#options.tls)
      this.#clients.set(endpoint, client)
    }
    return client
  }
}
