/** A parsed endpoint: `host:port`, `http://host:port`, `https://host:port` or `unix://path`. */
export interface Endpoint {
  /** The original string. */
  readonly text: string
  /** Whether the scheme requires TLS; undefined without a scheme, in which case the client's TLS options decide. */
  readonly tls: boolean | undefined
  /** The host name or IP address, without brackets. */
  readonly host: string
  /** 0 if the endpoint has no port. `Client` has no default port and cannot connect to such an endpoint. */
  readonly port: number
  /** The path of a Unix socket. If it is set, `host` and `port` are unused. */
  readonly path: string | undefined
}

/** Parses an endpoint. Ignores user info before the host and a path after the port. */
export function parseEndpoint(text: string): Endpoint {
  const [, written, rest] = /^(?:(https?|unixs?):(?:\/\/)?)?(.*)$/is.exec(text)!
  const scheme = written?.toLowerCase()
  if (scheme === 'unix' || scheme === 'unixs') {
    return { text, tls: scheme === 'unixs', host: '', port: 0, path: rest! }
  }
  const address = rest!.replace(/\/.*$/s, '').replace(/^.*@/s, '')
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*))(?::([0-9]+))?$/.exec(address) ?? []
  return {
    text,
    tls: scheme === undefined ? undefined : scheme === 'https',
    // In a URL, the percent sign before an IPv6 zone is escaped.
    host: (scheme === undefined ? bracketed : bracketed?.replace('%25', '%')) ?? plain ?? address,
    port: Number(port ?? 0),
    path: undefined,
  }
}

/** The `:authority` header of requests to the endpoint. */
export function authorityOf(endpoint: Endpoint): string {
  if (endpoint.path !== undefined) return 'localhost'
  const host = endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host
  return `${host}:${endpoint.port}`
}
