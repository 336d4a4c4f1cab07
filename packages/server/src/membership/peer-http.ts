/** A request to another member's peer URL. */
export interface PeerRequest {
  /** Scheme, host and path. */
  readonly url: string
  /** Default: `GET`. */
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** Keeps the connection, because many more requests go to the same member. */
  readonly keepsConnection?: boolean
  /** How long the whole exchange may take. */
  readonly timeoutMs: number
  /** The largest answer that is read. Default: 16 MiB. */
  readonly responseBytesMax?: number
}

export interface PeerResponse {
  readonly status: number
  /** The headers by their names in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>
  readonly body: Buffer
}

/** Sends HTTP requests to other members, with the TLS settings for peers. Redirects are not followed. */
export interface PeerHttp {
  /** @throws Error when there is no answer in time, or it is too large */
  request(request: PeerRequest): Promise<PeerResponse>
}
