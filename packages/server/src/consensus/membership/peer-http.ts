import { hexId } from '@etcd-ts/api'

/** The header that names the member for which a request is meant. etcd reads it only in requests for streams. */
export const TO_HEADER = 'x-raft-to'

/** Headers with which any other member of etcd-ts at the address rejects a request. */
export function addressedTo(id: bigint): Record<string, string> {
  return { [TO_HEADER]: hexId(id) }
}

/** An HTTP request to a peer URL. */
export interface PeerRequest {
  /** Scheme, host and path. */
  readonly url: string
  /** Default: `GET`. */
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: Uint8Array
  /** Use a pooled keep-alive connection. For frequent requests to the same peer. */
  readonly keepsConnection?: boolean
  /** Timeout for each step: connecting, the TLS handshake, the response headers, and every chunk of the body. */
  readonly timeoutMs: number
  /** Cancels the exchange. */
  readonly signal?: AbortSignal | undefined
  /** Maximum size of the response body. Default: 16 MiB. */
  readonly responseBytesMax?: number
}

export interface PeerResponse {
  readonly status: number
  /** Keyed by lower-case name. */
  readonly headers: Readonly<Record<string, string | undefined>>
  readonly body: Buffer
}

/** An HTTP client with the peer TLS settings. It does not follow redirects. */
export interface PeerHttp {
  /** @throws Error on a network failure or timeout, or if the response is too large */
  request(request: PeerRequest): Promise<PeerResponse>
}

/**
 * Makes `signal` the default for requests that are not pooled. Thousands of pooled ones can be pending, and adding a
 * listener to a signal scans all that it has.
 */
export function cancelledBy(signal: AbortSignal, peerHttp: PeerHttp): PeerHttp {
  return {
    request: (request) =>
      peerHttp.request(
        request.keepsConnection === true ? request : { ...request, signal: request.signal ?? signal },
      ),
  }
}
