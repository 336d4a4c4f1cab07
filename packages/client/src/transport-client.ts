/** The client over any transport. */
import type { Transport } from '@etcd-ts/grpc/call'
import type { TokenSource } from './auth-retry.ts'
import { AuthClient } from './auth.ts'
import { Caller, type CallerOptions } from './caller.ts'
import { type Random, type Clock, defaultRandom, defaultClock } from './clock.ts'
import { ClusterClient } from './cluster.ts'
import { KvClient } from './kv.ts'
import { LeaseClient } from './lease/lease-client.ts'
import { MaintenanceClient } from './maintenance.ts'
import { Tokens, type Credentials } from './tokens.ts'
import { WatchClient } from './watch/watch-client.ts'
import type { Watcher, WatchOptions, WatchRequest } from './watch/watch-types.ts'

/** How a client reaches a cluster over a transport of its own. */
export interface TransportClientOptions extends Omit<CallerOptions, 'tokens'> {
  /** Where the members listen, for transports that lead to several. Default: none. */
  readonly endpoints?: readonly string[]
  /**
   * Reaches the member at one endpoint, for calls that concern it alone. Default: `transport`, whatever the endpoint.
   */
  readonly transportAt?: (endpoint: string) => Transport
  /** A user with a password, or a token. Default: none. */
  readonly credentials?: Credentials
  /** Limit for one authentication. Default: none. */
  readonly authTimeoutMs?: number
  /** Bytes that wait for the reader of a watcher before its stream is held up. Default: 1 MiB. */
  readonly watchBufferBytes?: number
  /** Alias of `random`. */
  readonly chance?: Random
  /** Ends the transports. */
  readonly onClose?: () => void
}

const noToken: TokenSource = {
  token: undefined,
  isFirstMissing: false,
  renew: () => Promise.resolve(false),
}

/** A client of an etcd cluster, over any transport. `Client` is the one over sockets. */
export class TransportClient {
  /** Calls about keys, as etcd defines them. */
  readonly kv: KvClient
  /** Calls about leases, and leases that are kept alive. */
  readonly lease: LeaseClient
  /** Calls about the members of the cluster. */
  readonly cluster: ClusterClient
  /** Status, alarms, hashes and snapshots. */
  readonly maintenance: MaintenanceClient
  /** Calls about users and roles. */
  readonly auth: AuthClient
  /** The clock of `Granted.askedMs`. */
  readonly clock: Clock
  /** Spreads attempts in time. */
  readonly random: Random
  /** Alias of `random`. */
  readonly chance: Random
  /** As they were given; empty for a transport without any. */
  readonly endpoints: readonly string[]
  protected readonly tokens: Tokens
  readonly #watches: WatchClient
  readonly #onClose: (() => void) | undefined

  constructor({ endpoints = [], transportAt, credentials, onClose, ...given }: TransportClientOptions) {
    const options = { ...given, random: given.chance ?? given.random ?? defaultRandom }
    this.endpoints = endpoints
    this.#onClose = onClose
    const { clock = defaultClock, authTimeoutMs = Infinity } = options
    this.clock = clock
    this.random = this.chance = options.random
    const auth = (): AuthClient => new AuthClient(new Caller({ ...options, tokens: noToken }))
    this.tokens = new Tokens(credentials, auth, authTimeoutMs, clock)
    const caller = new Caller({ ...options, tokens: this.tokens })
    const callers = new Map<string, Caller>()
    const callerAt = (endpoint: string): Caller => {
      if (transportAt === undefined) return caller
      let one = callers.get(endpoint)
      if (one === undefined) {
        const [transport, target] = [transportAt(endpoint), `passthrough:///${endpoint}`]
        one = new Caller({ ...options, transport, target, quorum: 1, tokens: this.tokens })
        callers.set(endpoint, one)
      }
      return one
    }
    this.kv = new KvClient(caller)
    this.lease = new LeaseClient(caller)
    this.cluster = new ClusterClient(caller)
    this.maintenance = new MaintenanceClient(caller, callerAt)
    this.auth = new AuthClient(caller)
    this.#watches = new WatchClient(caller, options.watchBufferBytes)
  }

  /** Watches a key or a range. Does not throw: a failure ends the watcher. */
  watch(request: WatchRequest, options?: WatchOptions): Watcher {
    return this.#watches.watch(request, options)
  }

  /**
   * Asks for progress of all watchers that share streams: those without a stream of their own that were given the
   * same `options`. A member answers when none of them has changes waiting, else not at all. Before etcd 3.4.25 and
   * 3.5.8 it answers at once, so that changes up to the revision in the answer may still follow.
   */
  requestProgress(options: Pick<WatchOptions, 'requireLeader' | 'endWithoutLeader'> = {}): void {
    this.#watches.requestProgress(options)
  }

  /** Ends all connections; open calls and watchers fail. */
  close(): void {
    this.#onClose?.()
  }
}
