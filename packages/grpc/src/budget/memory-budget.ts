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
/**
 * Calls that hold less than this are evicted only if their own total makes the connection the largest holder. A waiting
 * Lock would otherwise lose its place in the queue because of a large request on the same connection.
 */
const SMALL_CALL_BYTES = 32 * 1024
/** Evictions continue down to this share of the limit, so that the accounts are not sorted for every request. */
const RELIEVED_SHARE = 7 / 8
/**
 * The share of the limit that the lease renewals of one connection may hold. They are spared so that leases do not
 * expire under memory pressure, but without a bound any client could escape eviction by opening a renewal stream.
 */
const RENEWALS_SHARE = 1 / 16

/**
 * Memory that clients release stays allocated until it is collected, so a process can run out of memory within its
 * budget. `onTurnover` lets it check its real usage after this many bytes, instead of for every request.
 */
const TURNOVER_BYTES = 8 * 1024 * 1024

/** The status message of a call that was ended to release its memory. */
export const EVICTED = 'etcdserver: clients hold too much memory, and this connection holds the most'

/**
 * Bounds the memory that all clients together make a server hold, over all connections and protocols.
 *
 * Responses wait for room in `responses`, and never cause an eviction here. Each connection charges its `Account` with
 * all else that it holds, and its writes wait for its `WriteWindow`. If the accounts pass the limit nevertheless, the
 * largest holders are evicted.
 */
export class MemoryBudget {
  readonly limitBytes: number
  /** The part of the budget for unsent responses: at most half. */
  readonly responses: ResponseBudget
  readonly contention = new Contention()
  readonly reads: ReadQuota
  readonly turns: ReadTurns
  readonly clock: Clock
  /** The total of the accounts. */
  heldBytes = 0
  /** How often a connection was made to give up memory. */
  evictions = 0
  /** Called before a connection is made to give up memory. */
  onEvict: (account: Account) => void = () => undefined

  /** Called whenever clients have taken or released another `TURNOVER_BYTES`. */
  onTurnover: () => void = () => undefined

  /** By TCP socket, oldest first. */
  readonly #accounts = new Map<Socket, Account>()
  #charges = 0
  #turnoverBytes = 0
  #isRelieving = false

  /** @param responseBytesMax lowers the part for unsent responses */
  constructor(limitBytes: number, responseBytesMax = Infinity, clock = systemClock) {
    this.clock = clock
    this.reads = new ReadQuota(clock)
    this.turns = new ReadTurns(clock)
    this.limitBytes = limitBytes
    this.responses = new ResponseBudget(this, responseBytesMax)
  }

  get usedBytes(): number {
    return this.heldBytes + this.responses.countedBytes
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
    this.heldBytes += bytes
    this.countTurnover(Math.abs(bytes))
    if (this.heldBytes > this.limitBytes && !this.#isRelieving) this.#relieveSoon()
    return ++this.#charges
  }

  countTurnover(bytes: number): void {
    if ((this.#turnoverBytes += bytes) <= TURNOVER_BYTES) return
    this.#turnoverBytes = 0
    this.onTurnover()
  }

  /** Evictions end calls, so they wait until the callback that made the charge has returned. */
  #relieveSoon(): void {
    this.#isRelieving = true
    process.nextTick(() => {
      this.#isRelieving = false
      if (this.heldBytes > this.limitBytes) this.#relieve()
    })
  }

  /**
   * Evicts in this order: large holdings, other than lease renewals; spared connections, as far as they take more than
   * half of the budget; small connections that renew no lease. A probe is small and recent, so it is last.
   */
  #relieve(): void {
    const excess = (): number => this.heldBytes - this.limitBytes * RELIEVED_SHARE
    const accounts = [...this.#accounts.values()]
    // Any client can open a renewal stream, so the connections that are spared must fit into half of the budget.
    const spared = new Set(
      accounts.filter(({ renewsLeases }) => renewsLeases).slice(0, this.limitBytes / 2 / SMALL_BYTES),
    )
    const holdings = accounts.filter(isLarge).flatMap(holdingsOf)
    for (const { account, bytes, isLargeCalls } of holdings.sort((a, b) => b.bytes - a.bytes)) {
      if (excess() <= 0) return
      if (!isLarge(account) || bytes <= (isLargeCalls ? 0 : SMALL_BYTES)) continue
      this.reportEviction(account)
      if (isLargeCalls) {
        account.multiplexer!.evictCalls(excess(), SMALL_CALL_BYTES)
        continue
      }
      account.multiplexer?.evictCalls(Math.min(excess(), evictableBytes(account) - SMALL_BYTES), 0)
      const allowedBytes = spared.has(account) ? this.limitBytes * RENEWALS_SHARE : SMALL_BYTES
      if (excess() > 0 && evictableBytes(account) > allowedBytes) account.disconnect()
    }
    let sparedBytes = [...spared].reduce((sum, { heldBytes }) => sum + heldBytes, 0)
    for (const account of accounts.filter(isLarge).sort(largestFirst)) {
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

/** The large calls of a connection, or all else that it holds. They are ranked apart, so that one never costs the other. */
interface Holding {
  readonly account: Account
  readonly bytes: number
  readonly isLargeCalls: boolean
}

function holdingsOf(account: Account): Holding[] {
  const bytes = account.multiplexer?.bytesOfCalls(SMALL_CALL_BYTES) ?? 0
  return [
    { account, bytes, isLargeCalls: true },
    { account, bytes: evictableBytes(account) - bytes, isLargeCalls: false },
  ]
}

function evictableBytes({ heldBytes, multiplexer }: Account): number {
  return heldBytes - (multiplexer?.drainingBytes ?? 0)
}

function isLarge(account: Account): boolean {
  return evictableBytes(account) > SMALL_BYTES
}

function largestFirst(a: Account, b: Account): number {
  return b.heldBytes - a.heldBytes
}
