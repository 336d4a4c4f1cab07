import type { Socket } from 'node:net'
import { endLoan } from '@etcd-ts/platform/borrowed'
import { isCongested } from '@etcd-ts/platform/sockets'
import { unpooledCopy } from '@etcd-ts/platform/unpooled'
import type { Account } from '../budget/account.ts'
import { BufferPool } from './buffer-pool.ts'

/** With half of this, the additional writes cost a response of 1 MB a tenth more CPU time. */
const BUFFER_BYTES = 128 * 1024

/**
 * Connections that may hold unflushed output at the same time. One more flushes them all, which bounds the buffers in
 * use when a single event fans out to thousands of connections.
 */
const UNFLUSHED_MAX = 64

/**
 * A socket that buffers this many bytes counts as blocked. Must be at least Node's high-water mark, or `drain` would
 * never fire.
 */
const BLOCKED_BYTES = 64 * 1024

/**
 * The threshold for a TLS socket, which reports a completed write only in the next event-loop iteration. With a low
 * threshold, responses that wait in between are promoted to the old generation, and collecting them costs more than
 * encrypting them. It does not apply on a congested link, where lease renewals would wait behind the backlog.
 */
const TLS_BLOCKED_BYTES = 1024 * 1024

/**
 * If TLS sockets hold more buffers than this in total, clients may have stopped reading, and `BLOCKED_BYTES` applies
 * to them too.
 */
const HELD_MAX = 128

/**
 * Smaller writes to a TLS socket are copied, so that the pooled buffer is free at once. For larger ones the copy
 * costs more than lending the buffer.
 */
const COPIED_BYTES_MAX = 16 * 1024

const NONE = Buffer.alloc(0)
const copies = new BufferPool(1024 * 1024)
const pool: Buffer[] = []
/** Pooled buffers that are currently lent to TLS sockets. */
let held = 0

/**
 * Coalesces a connection's frames into one socket write. Callers encode in place with `reserve` and `at`. The flush
 * runs in `process.nextTick`, so all responses that result from one socket read, or from one completed fsync, share a
 * system call.
 */
export class Output {
  static #unflushed: Output[] = []
  static #scheduled = false

  static #flushAll(this: void): void {
    Output.#scheduled = false
    const outputs = Output.#unflushed
    Output.#unflushed = []
    for (const output of outputs) {
      output.#listed = false
      output.flush()
    }
  }

  buffer: Buffer = NONE
  /** Offset of the next free byte in `buffer`. */
  at = 0
  /** True while the socket has a large backlog. Only control frames should be written then. */
  blocked = false
  onDrain: (() => void) | undefined
  /** What the account has been charged for the backlog. */
  chargedBytes = 0

  readonly #socket: Socket
  /** True for a TLS socket, which references the written buffer until it has encrypted it. */
  readonly #keepsBytes: boolean
  readonly #account: Account | undefined
  #listed = false
  /** Whether the backlog may refer to a whole buffer. */
  #hasLent = false

  constructor(socket: Socket, keepsBytes: boolean, account?: Account) {
    this.#account = account
    this.#socket = socket
    this.#keepsBytes = keepsBytes
    socket.on('drain', () => {
      this.blocked = false
      this.chargeBacklog()
      this.onDrain?.()
    })
  }

  /** While connections hold much of the budget, each keeps a backlog of one frame, so that thousands can read slowly. */
  get #isFrugal(): boolean {
    const budget = this.#account?.budget
    return budget !== undefined && budget.heldBytes > budget.limitBytes / 2
  }

  /** Must follow each DATA frame of a large message. It may set `blocked`. */
  endData(): void {
    if (this.at >= COPIED_BYTES_MAX && this.#isFrugal) this.flush()
  }

  /** Bytes written here that the kernel has not accepted yet. */
  get backlogBytes(): number {
    return this.at + this.#socket.writableLength
  }

  /**
   * Charges the backlog, and the buffer that it keeps alive. A TLS socket has a small backlog after every write, which
   * ends without an event, so that is not charged.
   */
  chargeBacklog(): void {
    const bytes = this.#socket.writableLength
    this.#hasLent &&= bytes > 0
    const isCharged = this.blocked || bytes >= (this.#keepsBytes ? BLOCKED_BYTES : 1)
    const charged = isCharged ? bytes + (this.#hasLent ? BUFFER_BYTES : 0) : 0
    if (charged !== this.chargedBytes) this.#account?.charge(charged - this.chargedBytes)
    this.chargedBytes = charged
  }

  /** Ensures room for `bytes` (at most `BUFFER_BYTES`), and returns the offset to write at. May replace `buffer`. */
  reserve(bytes: number): number {
    if (this.buffer.length - this.at < bytes) this.#ensureCapacity()
    return this.at
  }

  #ensureCapacity(): void {
    if (this.at > 0) this.flush()
    this.buffer = pool.pop() ?? Buffer.allocUnsafeSlow(BUFFER_BYTES)
    if (this.#listed) return
    if (Output.#unflushed.length >= UNFLUSHED_MAX) Output.#flushAll()
    this.#listed = true
    Output.#unflushed.push(this)
    if (Output.#scheduled) return
    Output.#scheduled = true
    process.nextTick(Output.#flushAll)
  }

  flush(): void {
    const { buffer, at } = this
    if (buffer === NONE) return
    this.buffer = NONE
    this.at = 0
    const socket = this.#socket
    if (at === 0 || socket.destroyed || socket.writableEnded) {
      release(buffer, at)
      return
    }
    if (at >= COPIED_BYTES_MAX && this.#isFrugal) return this.#writeFrugally(buffer, at)
    // Behind a backlog, every write would keep a whole buffer alive.
    if (this.#keepsBytes ? at < COPIED_BYTES_MAX : at < BUFFER_BYTES / 2 && socket.writableLength > 0) {
      const bytes = buffer.subarray(0, at)
      socket.write(socket.writableLength > 0 ? unpooledCopy(bytes) : Buffer.from(bytes))
      release(buffer, at)
    } else if (this.#keepsBytes) {
      held++
      this.#hasLent = true
      socket.write(buffer.subarray(0, at), () => {
        held--
        release(buffer, at)
      })
    } else {
      socket.write(at === buffer.length ? buffer : buffer.subarray(0, at))
      // An empty backlog means that the kernel has copied the bytes. Otherwise the socket still references the
      // buffer, and it never returns to the pool.
      if (socket.writableLength === 0) release(buffer, at)
      else this.#hasLent = true
    }
    const mayHoldMore = this.#keepsBytes && held <= HELD_MAX && !isCongested(socket)
    this.blocked ||= socket.writableLength >= (mayHoldMore ? TLS_BLOCKED_BYTES : BLOCKED_BYTES)
    this.chargeBacklog()
  }

  /** Writes a copy, which keeps less alive than the buffer, and blocks at the first backlog. */
  #writeFrugally(buffer: Buffer, bytes: number): void {
    const socket = this.#socket
    const copy = copies.take(bytes)
    buffer.copy(copy, 0, 0, bytes)
    release(buffer, bytes)
    let isBlocking = false
    socket.write(copy.subarray(0, bytes), (error) => {
      if (!isBlocking || error) return
      copies.give(copy)
      // So small a backlog ends without an event.
      if (!socket.writableNeedDrain) socket.emit('drain')
    })
    this.blocked = isBlocking = socket.writableLength > 0
    if (!isBlocking && !this.#keepsBytes) copies.give(copy)
    this.chargeBacklog()
  }
}

function release(buffer: Buffer, usedBytes: number): void {
  endLoan(buffer, 0, usedBytes)
  if (pool.length < HELD_MAX) pool.push(buffer)
}
