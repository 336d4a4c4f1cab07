import type { Socket } from 'node:net'
import type { Clock } from '@etcd-ts/platform/clock'
import type { ReadQuota } from './read-quota.ts'
import type { ReadTurns } from './read-turns.ts'
import { type ResponseBudget, type ResponseReader, SMALL_RESPONSE_BYTES } from './response-budget.ts'
import { type Contention, WriteWindow } from './write-window.ts'

/**
 * A reservation covers a response of up to this many times its size. It is estimated from a sample of the keys, so
 * without a margin a client that has waited for its turn could be evicted for the error of the estimate.
 */
const ESTIMATE_ERROR_MAX = 2

/** The `MemoryBudget`, as its accounts see it. */
interface SharedBudget {
  readonly clock: Clock
  readonly limitBytes: number
  readonly responses: ResponseBudget
  readonly contention: Contention
  readonly reads: ReadQuota
  readonly turns: ReadTurns
  readonly heldBytes: number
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

/** A connection whose calls can end without it. */
export interface Multiplexer {
  /** What the account is charged for the socket's backlog, as long as the client reads. It is no reason to evict. */
  readonly drainingBytes: number
  /** What the calls hold that `evictCalls` would choose from. */
  bytesOfCalls(callBytesMin: number): number
  /** Ends the largest calls until they have released `bytes`, but none that holds less than `callBytesMin`. */
  evictCalls(bytes: number, callBytesMin: number): void
}

/**
 * The memory that one client connection holds, apart from its responses in the `ResponseBudget`. Closing the account
 * releases all of it, whatever was forgotten.
 */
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
  multiplexer: Multiplexer | undefined = undefined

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
   * The transport calls this before it buffers a response, which takes the place of the reader's reservation.
   *
   * @returns whether the call must be evicted instead. This is the last resort for responses that could not wait
   */
  rejectsResponse(bytes: number, reader?: ResponseReader): boolean {
    if (bytes <= SMALL_RESPONSE_BYTES) return false
    const { responses } = this.budget
    const reservedBytes = reader === undefined ? 0 : responses.release(reader)
    if (bytes <= reservedBytes * ESTIMATE_ERROR_MAX || !responses.isOverrunBy(bytes)) return false
    this.budget.reportEviction(this)
    return true
  }

  /** Like `rejectsResponse`, for chunks that other calls may hold already. */
  rejectsChunks(chunks: readonly Uint8Array[], reader: ResponseReader): boolean {
    return this.rejectsResponse(this.budget.responses.unsent.costOf(chunks), reader)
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
