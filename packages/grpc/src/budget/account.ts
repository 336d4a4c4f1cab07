import type { Socket } from 'node:net'
import type { Clock } from '@etcd-ts/platform/clock'
import type { ReadQuota } from './read-quota.ts'
import type { ReadTurns } from './read-turns.ts'
import type { ResponseBudget } from './response-budget.ts'
import { type Contention, WriteWindow } from './write-window.ts'

/** A response up to this size is always sent. The calls that are open bound their number. */
const SMALL_RESPONSE_BYTES = 4096
/** Until the budget can evict, its total may rise to this multiple of the limit. */
const OVERDRAFT = 9 / 8

/** The `MemoryBudget`, as its accounts see it. */
interface SharedBudget {
  readonly clock: Clock
  readonly limitBytes: number
  readonly responses: ResponseBudget
  readonly contention: Contention
  readonly reads: ReadQuota
  readonly turns: ReadTurns
  readonly usedBytes: number
  /** Counts and logs that a connection is made to give up memory. */
  reportEviction(account: Account): void
  /** Adds to the total. @returns a number that grows with every call */
  count(bytes: number): number
}

/** The memory of one HTTP request, as the code that serves it sees it. */
export interface RequestMemory {
  readonly account: Account
  /** See `CallContext.hold`. */
  hold(bytes: number): void
  /** Reports that the input received so far is no longer held. Otherwise it counts until the request ends. */
  consumed(): void
  /** Marks the request as a lease renewal, which is not evicted. */
  spare(): void
}

/** The memory that one client connection holds. Closing the account releases all of it, whatever was forgotten. */
export class Account {
  readonly budget: SharedBudget
  readonly writes: WriteWindow
  socket: Socket
  /** What counts against the budget. */
  heldBytes = 0
  /** Orders the accounts by their last activity. */
  lastCharge = 0
  /** Whether the connection has carried a lease renewal. */
  renewsLeases = false
  /** Ends the largest calls until they have released `bytes`. Unset if a call cannot end without its connection. */
  evictCalls: ((bytes: number) => void) | undefined = undefined

  #responseBytes = 0
  /** The part of `#responseBytes` that the `ResponseBudget` has reserved. */
  #reservedBytes = 0
  #backlogBytes = 0
  #isClosed = false

  constructor(budget: SharedBudget, socket: Socket) {
    this.budget = budget
    this.socket = socket
    this.writes = new WriteWindow(this)
  }

  /** @param bytes negative when memory is released */
  charge(bytes: number): void {
    if (this.#isClosed) return
    this.heldBytes += bytes
    this.lastCharge = this.budget.count(bytes)
  }

  /**
   * Whether a response is so large that it must be charged with `chargeResponses`. While an earlier one counts only in
   * part, the next counts in full. A connection could otherwise hold any number of them.
   */
  isOversized(bytes: number): boolean {
    const { limitBytes } = this.budget
    return bytes > limitBytes / 4 && this.#responseBytes - this.#reservedBytes <= limitBytes / 2
  }

  /**
   * Whether a call must be evicted instead of getting this response. The budget evicts only between callbacks, and a
   * single one can make the responses to thousands of calls.
   */
  rejectsResponse(bytes: number): boolean {
    const { budget } = this
    if (bytes <= SMALL_RESPONSE_BYTES || budget.usedBytes <= budget.limitBytes * OVERDRAFT) return false
    budget.reportEviction(this)
    return true
  }

  /**
   * Like `charge`, for single responses. They count up to half of the budget, because the `ResponseBudget` admits one
   * response of any size, and evicting it would make a large range fail every time.
   */
  chargeResponses(bytes: number): void {
    const countedMax = Math.floor(this.budget.limitBytes / 2)
    const before = Math.min(this.#responseBytes, countedMax)
    this.#responseBytes += bytes
    this.charge(Math.min(this.#responseBytes, countedMax) - before)
  }

  chargeReservation(bytes: number): void {
    this.#reservedBytes += bytes
    this.chargeResponses(bytes)
  }

  /** Sets the memory of the output that the socket has not passed to the kernel yet. */
  setBacklog(bytes: number): void {
    if (bytes === this.#backlogBytes) return
    this.chargeResponses(bytes - this.#backlogBytes)
    this.#backlogBytes = bytes
  }

  disconnect(): void {
    this.close()
    this.socket.destroy()
  }

  close(): void {
    this.charge(-this.heldBytes)
    this.#isClosed = true
  }
}
