import type { Socket } from 'node:net'
import { underlyingSocket } from '@etcd-ts/platform/sockets'
import { type Clock, systemClock } from '@etcd-ts/platform/clock'
import { Account } from './account.ts'
import { ReadQuota } from './read-quota.ts'
import { ReadTurns } from './read-turns.ts'
import { ResponseBudget } from './response-budget.ts'
import { Contention } from './write-window.ts'

/** A connection without calls: its socket, its parser and their tables. */
const CONNECTION_BYTES = 16 * 1024
/** Connections that hold less than this count as equal, and the one that has been idle for longest is closed first. */
const SMALL_BYTES = 128 * 1024
/** Evictions continue down to this share of the limit, so that the accounts are not sorted for every request. */
const RELIEVED_SHARE = 7 / 8
/** The share of the limit that the lease renewals of one connection may hold. */
const RENEWALS_SHARE = 1 / 16

const TURNOVER_BYTES = 8 * 1024 * 1024

/** The status message of a call that was ended to release its memory. */
export const EVICTED = 'etcdserver: clients hold too much memory, and this connection holds the most'

/**
 * Bounds the memory that all clients together make a server hold, over all connections and protocols.
 *
 * Each connection charges its `Account` with the capacity that it holds. Backpressure keeps well-behaved clients below
 * the limit: large responses wait for `responses`, and writes for their connection's `WriteWindow`. If the total passes
 * the limit nevertheless, the largest holders are evicted.
 */
export class MemoryBudget {
  readonly limitBytes: number
  /** The part of the budget for unsent responses: at most half. */
  readonly responses: ResponseBudget
  readonly contention = new Contention()
  readonly reads: ReadQuota
  readonly turns: ReadTurns
  readonly clock: Clock
  usedBytes = 0
  /** How often a connection was made to give up memory. */
  evictions = 0
  /** Called before a connection is made to give up memory. */
  onEvict: (account: Account) => void = () => undefined

  /** Called whenever clients have released another `TURNOVER_BYTES`, which are garbage now. */
  onTurnover: () => void = () => undefined

  /** By TCP socket, oldest first. */
  readonly #accounts = new Map<Socket, Account>()
  #charges = 0
  #releasedBytes = 0
  #isRelieving = false

  /** @param responseBytesMax lowers the part for unsent responses */
  constructor(limitBytes: number, responseBytesMax = Infinity, clock = systemClock) {
    this.clock = clock
    this.reads = new ReadQuota(clock)
    this.turns = new ReadTurns(clock)
    this.limitBytes = limitBytes
    this.responses = new ResponseBudget(Math.min(responseBytesMax, limitBytes / 2), clock)
  }

  /** The account of a connection. It is opened on first use, and closes with the socket. */
  accountOf(socket: Socket): Account {
    const tcp = underlyingSocket(socket)
    let account = this.#accounts.get(tcp)
    if (account === undefined) {
      const opened = (account = new Account(this, socket))
      if (tcp.destroyed) opened.close()
      else {
        this.#accounts.set(tcp, opened)
        tcp.once('close', () => {
          this.#accounts.delete(tcp)
          opened.close()
        })
        opened.charge(CONNECTION_BYTES)
      }
    }
    account.socket = socket
    return account
  }

  count(bytes: number): number {
    this.usedBytes += bytes
    if (bytes < 0 && (this.#releasedBytes -= bytes) > TURNOVER_BYTES) {
      this.#releasedBytes = 0
      this.onTurnover()
    }
    if (this.usedBytes > this.limitBytes && !this.#isRelieving) this.#relieveSoon()
    return ++this.#charges
  }

  /** Evictions end calls, so they wait until the callback that made the charge has returned. */
  #relieveSoon(): void {
    this.#isRelieving = true
    process.nextTick(() => {
      this.#isRelieving = false
      if (this.usedBytes > this.limitBytes) this.#relieve()
    })
  }

  /**
   * Evicts in this order: the calls of large holders, other than lease renewals; large holders that still hold much,
   * which means that they do not read; spared holders, as far as they take more than half of the budget; small
   * holders that renew no lease. A probe is small and recent, so it is last.
   */
  #relieve(): void {
    const excess = (): number => this.usedBytes - this.limitBytes * RELIEVED_SHARE
    const accounts = [...this.#accounts.values()]
    // Any client can open a renewal stream, so the connections that are spared must fit into half of the budget.
    const spared = new Set(
      accounts.filter(({ renewsLeases }) => renewsLeases).slice(0, this.limitBytes / 2 / SMALL_BYTES),
    )
    const isLarge = (account: Account): boolean => account.heldBytes > SMALL_BYTES
    const large = accounts.filter(isLarge).sort(largestFirst)
    for (const account of large) {
      if (excess() <= 0) return
      this.reportEviction(account)
      account.evictCalls?.(excess())
      const allowedBytes = spared.has(account) ? this.limitBytes * RENEWALS_SHARE : SMALL_BYTES
      if (excess() > 0 && account.heldBytes > allowedBytes) account.disconnect()
    }
    let sparedBytes = [...spared].reduce((sum, { heldBytes }) => sum + heldBytes, 0)
    for (const account of large.filter(isLarge).sort(largestFirst)) {
      if (excess() <= 0 || sparedBytes <= this.limitBytes / 2) break
      sparedBytes -= account.heldBytes
      this.reportEviction(account)
      account.disconnect()
    }
    const idle = accounts
      .filter((account) => account.heldBytes > 0 && !spared.has(account))
      .sort((a, b) => a.lastCharge - b.lastCharge)
    for (const account of idle) {
      if (excess() <= 0) return
      this.reportEviction(account)
      account.disconnect()
    }
  }

  reportEviction(account: Account): void {
    this.evictions++
    this.onEvict(account)
  }
}

function largestFirst(a: Account, b: Account): number {
  return b.heldBytes - a.heldBytes
}
