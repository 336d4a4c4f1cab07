import { type Status, type StreamCall, writePieces } from '@etcd-ts/grpc'
import { AuditedContext } from './audited-context.ts'

/** A stream that tells how its service has ended it. */
export class AuditedStream extends AuditedContext<StreamCall> implements StreamCall {
  readonly #onEnd: (result: string, request: Uint8Array | undefined) => void
  #requests = 0
  #request: Uint8Array | undefined
  /** As the service has set it. A service may read it back, so the getter must not return the wrapper around it. */
  #onMessage: StreamCall['onMessage']

  /** @param onEnd gets the request, too, if there was only one */
  constructor(call: StreamCall, onEnd: (result: string, request: Uint8Array | undefined) => void) {
    super(call)
    this.#onEnd = onEnd
  }

  get onMessage(): StreamCall['onMessage'] {
    return this.#onMessage
  }
  set onMessage(listener: StreamCall['onMessage']) {
    this.#onMessage = listener
    this.call.onMessage =
      listener &&
      ((message) => {
        this.#request = this.#requests++ === 0 ? Uint8Array.from(message) : undefined
        listener(message)
      })
  }

  end(status?: Status): void {
    if (!this.ended) this.#onEnd(status?.message ?? 'ok', this.#request)
    this.call.end(status)
  }

  get onHalfClose(): StreamCall['onHalfClose'] {
    return this.call.onHalfClose
  }
  set onHalfClose(listener: StreamCall['onHalfClose']) {
    this.call.onHalfClose = listener
  }
  get onDrain(): StreamCall['onDrain'] {
    return this.call.onDrain
  }
  set onDrain(listener: StreamCall['onDrain']) {
    this.call.onDrain = listener
  }
  get bufferedBytes(): number {
    return this.call.bufferedBytes
  }
  pause(paused: boolean): void {
    this.call.pause(paused)
  }
  write(bytes: Uint8Array, start?: number, end?: number): boolean {
    return this.call.write(bytes, start, end)
  }
  writeInPieces(pieces: readonly Uint8Array[]): boolean {
    return writePieces(this.call, pieces)
  }
}
