import type { etcdts } from '@etcd-ts/api'
import type { CallContext } from '@etcd-ts/grpc'
import type { Task } from '@etcd-ts/platform'
import { countByClient } from './client-counts.ts'
import { type Caller, hostOf, identityOf, methodOf } from './client-identity.ts'
import { LeaseHolders } from './lease-holders.ts'
import { KEY_BYTES_MAX, PrefixCounts, keptKey, prefixOf } from './prefix-counts.ts'
import { Sampler } from './sampler.ts'
import { SlowRequests, type SlowRequestsParts } from './slow-requests.ts'

/** Rates cover this many whole seconds, and the current one. */
export const RECENT_SECONDS = 10
const SECONDS_KEPT = 60
const CLIENTS_MAX = 64
const PREFIXES_MAX = 32
/** Below this, one of countless cold prefixes would be listed as hot only because it was in the sample. */
const PREFIX_SHARE_MIN = 0.01
const KEYS_MAX = 20
const KEY_SHARE_MIN = 0.05

/** The sampled requests of one second. */
class Second {
  /** By `ADDRESS\nMETHOD\nUSER`. */
  clients = new Map<string, number>()
  readonly prefixes = new PrefixCounts()
  readonly keys = new PrefixCounts()
}

export interface ActiveWatchStream {
  readonly client: etcdts.ClientIdentity
  readonly watcherCount: number
  /** The number of watchers that lag. */
  readonly behind: number
  /** Requires a watcher. */
  describe(): etcdts.WatchStreamActivity
}

/**
 * Who sends requests to this member, and for which keys: the source of `etcdctl top`. It always runs, so that the
 * first look shows the last minute. A request outside the sample costs a few increments.
 */
export class Activity {
  /** All that were counted since the start. */
  requests = 0
  readonly slow: SlowRequests
  readonly leaseHolders: LeaseHolders
  readonly watchStreams = new Set<ActiveWatchStream>()
  readonly #parts: SlowRequestsParts
  readonly #callSampler = new Sampler()
  readonly #keySampler = new Sampler()
  #current = new Second()
  /** Newest first, starting with the current one. */
  readonly #seconds = [this.#current]

  constructor(parts: SlowRequestsParts) {
    this.#parts = parts
    this.slow = new SlowRequests(parts)
    this.leaseHolders = new LeaseHolders(parts.clock)
  }

  identityOf(call: Caller): etcdts.ClientIdentity {
    return identityOf(call, this.#parts.requesters)
  }

  /** Counts a unary call, or a request on a stream. */
  countRequest(call: CallContext): void {
    this.requests++
    const weight = this.#callSampler.next()
    if (weight === 0) return
    const { address, user } = this.identityOf(call)
    this.#addClient(`${address}\n${methodOf(call)}\n${user}`, weight)
  }

  countKey(key: Uint8Array, isWrite: boolean): void {
    const weight = this.#keySampler.next()
    if (weight > 0) this.#addKey(key, isWrite, weight)
  }

  /** Counts a request for a v2 key, which is listed under `/v2/keys`. */
  countV2(
    request: { method?: string | undefined; socket: { remoteAddress?: string | undefined } },
    key: string,
    isWrite: boolean,
  ): void {
    this.requests++
    const weight = this.#callSampler.next()
    if (weight === 0) return
    this.#addClient(`${hostOf(request.socket.remoteAddress)}\nv2 ${request.method ?? ''}\n`, weight)
    this.#addKey(Buffer.from(`/v2/keys${key.slice(0, KEY_BYTES_MAX)}`), isWrite, weight)
  }

  #addClient(name: string, weight: number): void {
    const { clients } = this.#current
    clients.set(name, (clients.get(name) ?? 0) + weight)
  }

  #addKey(key: Uint8Array, isWrite: boolean, weight: number): void {
    const kept = keptKey(key)
    const writes = isWrite ? weight : 0
    this.#current.prefixes.add(prefixOf(kept), weight - writes, writes)
    this.#current.keys.add(kept, weight - writes, writes)
  }

  /** Closes the current second, and keeps only its busiest clients and prefixes. */
  nextSecond(): void {
    const closed = this.#current
    closed.prefixes.fold(PREFIXES_MAX)
    closed.keys.trim(KEYS_MAX)
    if (closed.clients.size > CLIENTS_MAX)
      closed.clients = new Map([...closed.clients].sort((a, b) => b[1] - a[1]).slice(0, CLIENTS_MAX))
    this.#current = new Second()
    if (this.#seconds.unshift(this.#current) > SECONDS_KEPT + 1) this.#seconds.pop()
    this.#callSampler.nextSecond()
    this.#keySampler.nextSecond()
    this.slow.nextSecond()
    this.leaseHolders.nextSecond()
  }

  /** The busiest first. */
  clients(): etcdts.ClientActivity[] {
    const counts = new Map<string, { requests: number; requestsLastMinute: number }>()
    for (const [age, { clients }] of this.#seconds.entries()) {
      for (const [name, requests] of clients) {
        let count = counts.get(name)
        if (count === undefined) counts.set(name, (count = { requests: 0, requestsLastMinute: 0 }))
        if (age <= RECENT_SECONDS) count.requests += requests
        count.requestsLastMinute += requests
      }
    }
    return [...counts]
      .sort(([, a], [, b]) => b.requests - a.requests || b.requestsLastMinute - a.requestsLastMinute)
      .slice(0, CLIENTS_MAX)
      .map(([name, count]) => {
        const [address = '', method = '', ...user] = name.split('\n')
        return { client: { address, port: 0, user: user.join('\n') }, method, ...count }
      })
  }

  watchersByClient(): Task<etcdts.ClientCount[]> {
    return countByClient(this.watchStreams, ({ watcherCount }) => watcherCount)
  }

  prefixes(): etcdts.PrefixActivity[] {
    const counts = this.#lastMinute('prefixes')
    counts.fold(PREFIXES_MAX, PREFIX_SHARE_MIN)
    return rowsOf(counts)
  }

  keys(): etcdts.PrefixActivity[] {
    const counts = this.#lastMinute('keys')
    counts.trim(KEYS_MAX, KEY_SHARE_MIN)
    counts.entries.delete('')
    return rowsOf(counts)
  }

  #lastMinute(table: 'prefixes' | 'keys'): PrefixCounts {
    const counts = new PrefixCounts()
    for (const [age, second] of this.#seconds.entries()) {
      for (const [prefix, { reads, writes, total }] of second[table].entries) {
        if (age <= RECENT_SECONDS) counts.add(prefix, reads, writes)
        else counts.add(prefix, 0, 0, total)
      }
    }
    return counts
  }
}

function rowsOf({ entries }: PrefixCounts): etcdts.PrefixActivity[] {
  return Array.from(entries, ([prefix, { reads, writes, total }]) => {
    return { prefix: Buffer.from(prefix, 'latin1'), reads, writes, requestsLastMinute: total }
  })
}
