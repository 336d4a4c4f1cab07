import { type ServiceMethod, formatJson } from '@etcd-ts/api'
import { Code, type Status } from '@etcd-ts/grpc'
import { LocalCall, type LocalCallOptions, type LocalCaller } from '../rpc/local-call.ts'
import type { Clock } from '@etcd-ts/platform'
import type { Exchange } from './exchange.ts'
import { errorEnding, httpStatusOf, streamErrorBody } from './json-status.ts'
import { PiecewiseJson } from './piecewise-json.ts'

/** The client's side of one call: turns what the service answers into JSON. */
export class GatewayAnswer implements LocalCaller {
  readonly call: LocalCall
  /** Set by the owner to learn, once, that the call has ended, however it did. */
  onDone: (() => void) | undefined

  readonly #method: ServiceMethod
  readonly #exchange: Exchange
  /** Whether the service has the call: its errors look different on a stream. */
  #begun = false
  /** The answer of a unary call. */
  #body = '{}'
  readonly #clock: Clock

  constructor(method: ServiceMethod, exchange: Exchange, options: Omit<LocalCallOptions, 'path'>) {
    this.#method = method
    this.#exchange = exchange
    this.#clock = options.clock
    this.call = new LocalCall(this, { ...options, path: method.path })
    exchange.onDrain = () => this.call.drained()
    exchange.onGone = () => {
      if (this.call.ended) return
      this.call.cancel('disconnected')
      this.onDone?.()
    }
  }

  /** From now on the service answers. */
  begin(): void {
    this.#begun = true
  }

  /**
   * Ends the call before it has reached its service.
   *
   * @param isLast whether the connection ends, too
   */
  refuse(status: Status, isLast = false): void {
    if (this.call.ended) return
    this.call.cancel('cancelled')
    this.#exchange.end({ ...errorEnding(status), isLast })
    this.onDone?.()
  }

  onMessage(bytes: Uint8Array): boolean {
    const json = formatJson(this.#method.response.toJson(this.#method.response.decode(bytes)))
    if (this.#method.serverStreaming) return this.#exchange.write(`{"result":${json}}`, this.call.headers)
    this.#body = json
    return true
  }

  async onPieces(pieces: readonly Uint8Array[]): Promise<void> {
    try {
      await this.#sendPieces(pieces)
    } finally {
      this.onDone?.()
    }
  }

  /** Turns one piece after the other into JSON, as fast as the client takes them, and lets other work in between. */
  async #sendPieces(pieces: readonly Uint8Array[]): Promise<void> {
    const { headers, trailers } = this.call
    const exchange = this.#exchange
    let isGone = false
    let goOn = (): void => undefined
    exchange.onDrain = () => goOn()
    exchange.onGone = () => {
      isGone = true
      goOn()
    }
    const json = new PiecewiseJson(this.#method.response)
    for (const piece of pieces) {
      const isTaken = exchange.writePart(json.add(piece), headers)
      await new Promise<void>((resolve) => {
        goOn = resolve
        if (isTaken) this.#clock.soon(resolve)
      })
      if (isGone) return
    }
    exchange.end({ status: 200, body: json.end(), trailers })
  }

  bufferedBytes(): number {
    return this.#exchange.bufferedBytes
  }

  onEnd(status: Status, byService: boolean): void {
    const { headers, trailers } = this.call
    const { code } = status
    if (this.#method.serverStreaming && this.#begun) {
      const body = code === Code.Ok ? '' : streamErrorBody(status)
      this.#exchange.end({ status: httpStatusOf(code), body })
    } else if (code !== Code.Ok) {
      this.#exchange.end({ ...errorEnding(status), ...(byService && { trailers }) })
    } else {
      this.#exchange.end({ status: 200, body: this.#body, metadata: headers, trailers })
    }
    this.onDone?.()
  }

  onResume(): void {
    this.#exchange.resume()
  }
}
