import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { type Timer, systemClock } from '@etcd-ts/platform'
import { setVerifiedNames } from '../auth/common-name.ts'
import { CREDIT_BYTES, CREDIT_STEP_BYTES, FrameKind, type FramePipe } from './frame-pipe.ts'

/** Describes a connection that a TLS process has accepted. */
export interface Arrival {
  /** Index of the listener that the client connected to. */
  readonly gate: number
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  readonly alpnProtocol: string | false | null
  /** The common names of the verified client chain; see `verifiedNamesOf`. */
  readonly verifiedNames: readonly string[]
}

/**
 * Stands in for a `TLSSocket` that lives in a TLS process. It implements the subset that the servers use, including
 * backpressure: data that the client does not read stays buffered here.
 */
export class RelayedSocket extends Duplex {
  readonly encrypted = true
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  readonly alpnProtocol: string | false | null
  readonly #pipe: FramePipe
  readonly #id: number
  #credit = CREDIT_BYTES
  #sentBytes = 0
  /** The part of the current write that is waiting for credit. */
  #unsent: Uint8Array | undefined
  #onSent: (() => void) | undefined
  #onEnded: (() => void) | undefined
  /** Bytes consumed since credit was last returned. */
  #readBytes = 0
  #isClosedThere = false
  #timeoutMs = 0
  #timer: Timer | undefined

  constructor(pipe: FramePipe, id: number, arrival: Arrival) {
    super()
    this.#pipe = pipe
    this.#id = id
    this.remoteAddress = arrival.remoteAddress
    this.remotePort = arrival.remotePort
    this.alpnProtocol = arrival.alpnProtocol
    setVerifiedNames(this as unknown as Socket, arrival.verifiedNames)
  }

  get bytesWritten(): number {
    return this.#sentBytes + this.writableLength
  }

  /** A no-op: the listener has set this option on the real socket. */
  setNoDelay(): this {
    return this
  }

  /** A no-op, like `setNoDelay`. */
  setKeepAlive(): this {
    return this
  }

  /** Emits `timeout` after `timeoutMs` without traffic in either direction; 0 disables it. */
  setTimeout(timeoutMs: number, onTimeout?: () => void): this {
    this.#timeoutMs = timeoutMs
    this.#startTimer()
    if (onTimeout === undefined) return this
    return timeoutMs > 0 ? this.once('timeout', onTimeout) : this.off('timeout', onTimeout)
  }

  #startTimer(): void {
    this.#timer?.cancel()
    this.#timer =
      this.#timeoutMs > 0 ? systemClock.setTimer(this.#timeoutMs, () => this.emit('timeout')) : undefined
  }

  /** Closes the connection once all pending data has been flushed. */
  destroySoon(): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }

  // ---- frames from the TLS process

  onFrame(kind: FrameKind, payload: Buffer): void {
    if (this.destroyed) return
    switch (kind) {
      case FrameKind.Data:
        if (this.#timeoutMs > 0) this.#startTimer()
        this.#readBytes += payload.length
        if (this.push(payload)) this.#reportRead()
        return
      case FrameKind.Credit:
        if (this.#timeoutMs > 0) this.#startTimer()
        this.#credit += payload.readUInt32BE()
        if (this.#unsent !== undefined) this.#send(this.#unsent)
        return
      case FrameKind.End:
        this.push(null)
        return
      case FrameKind.Ended:
        this.#onEnded?.()
        return
      case FrameKind.Close:
        this.lost(payload.toString())
    }
  }

  /** Reports that the real socket has closed. @param code the error code, or empty for a clean close */
  lost(code: string): void {
    this.#isClosedThere = true
    this.destroy(code === '' ? undefined : Object.assign(new Error(`read ${code}`), { code }))
  }

  // ---- Duplex implementation

  override _read(): void {
    this.#reportRead()
  }

  #reportRead(): void {
    if (this.#readBytes < CREDIT_STEP_BYTES) return
    this.#pipe.sendCredit(this.#id, this.#readBytes)
    this.#readBytes = 0
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, onSent: () => void): void {
    if (this.#timeoutMs > 0) this.#startTimer()
    this.#onSent = onSent
    this.#send(chunk)
  }

  #send(bytes: Uint8Array): void {
    const count = Math.min(bytes.length, this.#credit)
    if (count > 0) this.#pipe.send(this.#id, FrameKind.Data, bytes.subarray(0, count))
    this.#credit -= count
    this.#sentBytes += count
    this.#unsent = count < bytes.length ? bytes.subarray(count) : undefined
    if (this.#unsent === undefined) this.#onSent?.()
  }

  override _final(onEnded: () => void): void {
    this.#onEnded = onEnded
    this.#pipe.send(this.#id, FrameKind.End)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#timer?.cancel()
    if (!this.#isClosedThere) this.#pipe.send(this.#id, FrameKind.Close)
    done(error)
  }
}
