// Streaming calls to the JSON gateway, over HTTP and WebSocket.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { type Scope, freeAfter } from '@etcd-ts/testkit'
import { WebSocket } from 'ws'

/** The response fields that depend on the member. */
const OF_MEMBER = ['cluster_id', 'member_id', 'raft_term']

/** A JSON gateway stream, and its responses so far. */
export class GatewayStream {
  /** The responses without their member-dependent fields. A response that is not JSON is kept as text. */
  readonly told: unknown[] = []
  /** Resolves when the stream has ended. */
  readonly ended: Promise<void>
  readonly #send: (text: string) => void
  readonly #leave: () => void
  #onTold = (): void => undefined

  private constructor(
    send: (text: string) => void,
    leave: () => void,
    open: (stream: GatewayStream) => Promise<void>,
  ) {
    this.#send = send
    this.#leave = leave
    this.ended = open(this)
    this.ended.catch(() => undefined) // callers that await it still get the error
  }

  /** Opens a stream with an HTTP request, whose whole body is `text`. */
  static http(scope: Scope, origin: string, path: string, text: string): GatewayStream {
    const call = request(origin + path, { method: 'POST' })
    call.on('error', () => undefined) // expected when the client disconnects
    freeAfter(scope, () => void call.destroy())
    return new GatewayStream(
      () => assert.fail('the request has ended'),
      () => call.destroy(),
      async (stream) => {
        call.end(text)
        const [response] = (await once(call, 'response')) as [IncomingMessage]
        response.setEncoding('utf8')
        let rest = ''
        for await (const chunk of response) {
          const lines = (rest + String(chunk)).split('\n')
          rest = lines.pop() ?? ''
          for (const line of lines) stream.#tell(line)
        }
        if (rest !== '') stream.#tell(rest)
      },
    )
  }

  /** Opens a stream with a WebSocket, which can send more later. */
  static webSocket(scope: Scope, origin: string, path: string): GatewayStream {
    const webSocket = new WebSocket(origin.replace('http', 'ws') + path)
    freeAfter(scope, () => webSocket.terminate())
    const opened = once(webSocket, 'open')
    return new GatewayStream(
      (text) => {
        opened.then(
          () => webSocket.send(text),
          () => undefined, // it has ended
        )
      },
      () => webSocket.terminate(),
      async (stream) => {
        webSocket.on('message', (data) => stream.#tell((data as Buffer).toString()))
        await once(webSocket, 'close')
      },
    )
  }

  send(text: string): void {
    this.#send(text)
  }

  /** Drops the connection abruptly. */
  leave(): void {
    this.#leave()
  }

  /** Waits for `count` responses. */
  async count(count: number): Promise<void> {
    const end = this.ended.then(() => {
      if (this.told.length < count) throw new Error(`ended after ${JSON.stringify(this.told)}`)
    })
    end.catch(() => undefined) // the responses received so far suffice
    while (this.told.length < count)
      await Promise.race([end, new Promise<void>((resolve) => (this.#onTold = resolve))])
  }

  #tell(line: string): void {
    this.told.push(comparable(line))
    this.#onTold()
  }
}

/** Normalizes a response for comparison. The order of an error's fields varies between etcd releases. */
export function comparable(text: string): unknown {
  try {
    return JSON.parse(text, (key, value: unknown) => (OF_MEMBER.includes(key) ? undefined : value))
  } catch {
    return text
  }
}
