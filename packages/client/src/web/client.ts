import type { FailedAttempt } from '../caller.ts'
import { type Clock, defaultClock } from '../clock.ts'
import { rejectMisspelt } from '../misspelt-option.ts'
import type { Credentials } from '../tokens.ts'
import { TransportClient, type TransportClientOptions } from '../transport-client.ts'
import { WebTransport } from './web-transport.ts'

/** How a page reaches a cluster. */
export interface ClientOptions {
  /**
   * URLs of members, of which the first is asked first: `https://10.0.0.1:2379`, with a path where a proxy has the member below one.
   * Default: the member that serves the page below `/ui/`.
   */
  readonly endpoints?: readonly string[] | undefined
  /** A user with a password, or a token. They stay in the memory of the page. Default: none. */
  readonly credentials?: Credentials | undefined
  /** Called when calls go to another member from now on, because the one before does not answer. */
  readonly onEndpoint?: ((endpoint: string) => void) | undefined
  /** Called for every attempt that failed. */
  readonly onRetry?: ((attempt: FailedAttempt) => void) | undefined
  /** Default: the browser's clock. */
  readonly clock?: Clock | undefined
}

/** Of a browser: Node does not declare it. */
declare const location: { readonly href: string }

/** A client of an etcd cluster in a browser. */
export class Client extends TransportClient {
  readonly #transport: WebTransport

  /** Makes a client; the first call authenticates the user. @throws TypeError when an endpoint is no URL or an option is misspelt */
  static create(options: ClientOptions = {}): Client {
    rejectMisspelt(options)
    const { clock = defaultClock, credentials, onEndpoint, onRetry } = options
    const { endpoints = [new URL('..', location.href).href] } = options
    const transport = new WebTransport(endpoints, { clock, onEndpoint })
    const transports = [transport]
    return new Client(transport, {
      endpoints: transport.endpoints,
      clock,
      transportAt: (endpoint) => {
        const one = new WebTransport([endpoint], { clock })
        transports.push(one)
        return one
      },
      onClose: () => {
        for (const each of transports) each.close()
      },
      target: transport.endpoint,
      quorum: Math.floor(endpoints.length / 2) + 1,
      onRetry,
      ...(credentials && { credentials }),
    })
  }

  private constructor(transport: WebTransport, options: Omit<TransportClientOptions, 'transport'>) {
    super({ ...options, transport })
    this.#transport = transport
  }

  /** The member that calls go to. */
  get endpoint(): string {
    return this.#transport.endpoint
  }

  /** Chooses among these members from now on: a page knows one at first, and asks it for the others. */
  setEndpoints(endpoints: readonly string[]): void {
    this.#transport.setEndpoints(endpoints)
  }

  /** Alias of `setEndpoints`. */
  useEndpoints(endpoints: readonly string[]): void {
    this.setEndpoints(endpoints)
  }
}
