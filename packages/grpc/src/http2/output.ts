import type { Socket } from 'node:net'

const BUFFER_BYTES = 64 * 1024

/**
 * Connections that may hold unflushed output at one time. The next one flushes them all at once, so the buffers in
 * use are bounded even when one event goes to thousands of connections.
 */
const UNFLUSHED_MAX = 64

/** A socket that holds this many bytes counts as blocked. It is at least Node's own mark, so that `drain` is sure to come. */
const BLOCKED_BYTES = 64 * 1024

/**
 * The same for a TLS socket, which says only in the next turn that the kernel has taken its bytes. Answers that wait meanwhile grow old, and
 * to collect their memory then costs more than to encrypt them.
 */
const TLS_BLOCKED_BYTES = 1024 * 1024

/** While all TLS sockets together hold more buffers than this, clients that do not read may be the reason, and 64 KiB count again. */
const HELD_MAX = 128

/** What a TLS socket gets as a copy. From here on, the copy costs more than to wait for the buffer. */
const COPIED_BYTES_MAX = 16 * 1024

const NONE = Buffer.alloc(0)
const pool: Buffer[] = []
/** Buffers that TLS sockets hold. */
let held = 0

/**
 * The bytes that one connection writes in one turn of the event loop. Frames are written in place with `reserve` and
 * `at`, and leave in one socket write at the end of the turn. `process.nextTick` runs after each callback of the
 * event loop and the promise jobs that follow from it, so all answers to one read, or to one finished fsync, share
 * that write.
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
  /** Next free byte of `buffer`. */
  at = 0
  /** True while the socket holds much that the kernel has not taken: only control frames should be added. */
  blocked = false
  /** Called when the socket has drained. */
  onDrain: (() => void) | undefined

  readonly #socket: Socket
  /** A TLS socket keeps the bytes it was given until they are encrypted. */
  readonly #keepsBytes: boolean
  #listed = false

  constructor(socket: Socket, keepsBytes: boolean) {
    this.#socket = socket
    this.#keepsBytes = keepsBytes
    socket.on('drain', () => {
      this.blocked = false
      this.onDrain?.()
    })
  }

  /** Bytes that have been written here and not taken by the kernel. */
  get backlogBytes(): number {
    return this.at + this.#socket.writableLength
  }

  /** Makes room for `bytes` (at most 64 KiB) at `at`, which it returns. */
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

  /** Hands what has been written to the socket. */
  flush(): void {
    const { buffer, at } = this
    if (buffer === NONE) return
    this.buffer = NONE
    this.at = 0
    const socket = this.#socket
    if (at === 0 || socket.destroyed || socket.writableEnded) {
      release(buffer)
      return
    }
    if (this.#keepsBytes) {
      if (at < COPIED_BYTES_MAX) {
        socket.write(Buffer.from(buffer.subarray(0, at)))
        release(buffer)
      } else {
        held++
        socket.write(buffer.subarray(0, at), () => {
          held--
          release(buffer)
        })
      }
    } else {
      socket.write(at === buffer.length ? buffer : buffer.subarray(0, at))
      // With nothing left in the socket the kernel has the bytes; otherwise the buffer is the socket's for good.
      if (socket.writableLength === 0) release(buffer)
    }
    const mayHoldMore = this.#keepsBytes && held <= HELD_MAX
    this.blocked = socket.writableLength >= (mayHoldMore ? TLS_BLOCKED_BYTES : BLOCKED_BYTES)
  }
}

function release(buffer: Buffer): void {
  if (pool.length < HELD_MAX) pool.push(buffer)
}
