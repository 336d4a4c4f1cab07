// A client of the v2 API.
import { Agent, type IncomingMessage, request } from 'node:http'
import { type Scope, freeAfter } from '@etcd-ts/testkit'
import type { V2Request } from './v2-requests.ts'

export interface V2Answer {
  readonly status: number
  readonly headers: IncomingMessage['headers']
  readonly body: string
}

/** A node in a v2 API response. */
export interface V2NodeJson {
  readonly key?: string
  readonly value?: string
  readonly dir?: true
  readonly expiration?: string
  readonly ttl?: number
  readonly nodes?: readonly V2NodeJson[]
  readonly modifiedIndex: number
  readonly createdIndex: number
}

export interface V2EventJson {
  readonly action: string
  readonly node: V2NodeJson
  readonly prevNode?: V2NodeJson
}

/** Parses an event and drops the remaining TTLs, which depend on timing and are negative if the member is late. */
export function withoutRemainingTime(line: string): V2EventJson {
  return JSON.parse(line, (name, value: unknown) => (name === 'ttl' ? undefined : value)) as V2EventJson
}

/** A waiting request, and the lines that it has received. */
export interface V2Wait {
  readonly path: string
  readonly response: IncomingMessage
  readonly lines: string[]
  isEnded: boolean
  close(): void
}

type Asked = { readonly [Name in keyof V2Request]: V2Request[Name] | undefined } & Pick<
  V2Request,
  'method' | 'path'
>

/** A client of one member's v2 API, over a persistent connection. */
export class V2Client {
  readonly #origin: URL
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 })

  /** @param clientUrl such as `http://127.0.0.1:2379` */
  constructor(scope: Scope, clientUrl: string) {
    this.#origin = new URL(clientUrl)
    freeAfter(scope, () => this.#agent.destroy())
  }

  /** @throws Error when the connection fails */
  async ask({ method, path, body, authorization }: V2Request): Promise<V2Answer> {
    const response = await this.#open({ method, path, body, authorization }, this.#agent)
    let text = ''
    for await (const chunk of response.setEncoding('utf8')) text += String(chunk)
    return { status: response.statusCode ?? 0, headers: response.headers, body: text }
  }

  /**
   * The event in the response, or undefined if the request was rejected.
   * @throws Error if the connection fails
   */
  async event(method: string, path: string, form?: string): Promise<V2EventJson | undefined> {
    const body = form === undefined ? {} : { body: [form, 'application/x-www-form-urlencoded'] as const }
    const answer = await this.ask({ method, path, ...body })
    return answer.status < 300 ? (JSON.parse(answer.body) as V2EventJson) : undefined
  }

  /** Starts a long poll. Resolves when the server has accepted or rejected it. */
  async wait(path: string): Promise<V2Wait> {
    const response = await this.#open({ method: 'GET', path }, new Agent())
    const wait: V2Wait = { path, response, lines: [], isEnded: false, close: () => response.destroy() }
    let held = ''
    response.setEncoding('utf8').on('data', (chunk: string) => {
      const lines = (held + chunk).split('\n')
      held = lines.pop() ?? ''
      wait.lines.push(...lines)
    })
    const ended = (): void => {
      wait.isEnded = true
    }
    response.on('end', ended)
    response.on('error', ended)
    return wait
  }

  #open({ method, path, body, authorization }: Asked, agent: Agent): Promise<IncomingMessage> {
    const { hostname, port } = this.#origin
    return new Promise((resolve, reject) => {
      const [text = '', type] = body ?? []
      const headers = {
        ...(type !== undefined && { 'Content-Type': type, 'Content-Length': Buffer.byteLength(text) }),
        ...(authorization !== undefined && { Authorization: authorization }),
      }
      const call = request({ hostname, port, method, path, agent, headers }, resolve)
      call.on('error', reject)
      call.end(text)
    })
  }
}
