import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { type Timer, systemClock } from '@etcd-ts/platform'
import { setVerifiedNames } from '../auth/common-name.ts'
import { CREDIT_BYTES, CREDIT_STEP_BYTES, FrameKind, type FramePipe } from './frame-pipe.ts'

/** What a member learns of a client that another process has let in. */
export interface Arrival {
  /** The number of the address to which the client has connected. */
  readonly gate: number
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  readonly alpnProtocol: string | false | null
  /** As `verifiedNamesOf` returns them. */
  readonly verifiedNames: readonly string[]
}

/**
 * A connection whose socket is in another process. It has the properties and methods of a `TLSSocket` that servers use, and treats
 * a slow client in the same way: what the client does not take waits here.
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
  /** What `_write` could not send for lack of credit. */
  #unsent: Uint8Array | undefined
  #onSent: (() => void) | undefined
  #onEnded: (() => void) | undefined
  /** Bytes that the owner has read since the last report. */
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

  /** The listener has done this already. */
  setNoDelay(): this {
    return this
  }

  /** The same. */
  setKeepAlive(): this {
    return this
  }

  /** Emits `timeout` after a time without bytes in either direction; 0 turns this off. */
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

  /** Closes the connection when everything has left. */
  destroySoon(): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }

  // ---- from the other process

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

  /** The socket is gone. @param code of the error, or empty */
  lost(code: string): void {
    this.#isClosedThere = true
    this.destroy(code === '' ? undefined : Object.assign(new Error(`read ${code}`), { code }))
  }

  // ---- from the owner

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
