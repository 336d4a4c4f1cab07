/** The address of a member, as people write it: `host:port`, `http://host:port`, `https://...`, `unix://path`. */
export interface Endpoint {
  /** As it was written. */
  readonly text: string
  /** Undefined when the client's TLS options decide. */
  readonly tls: boolean | undefined
  readonly host: string
  /** 0 without a port. There is no default, so such an endpoint cannot be reached. */
  readonly port: number
  /** A socket in the file system; then host and port mean nothing. */
  readonly path: string | undefined
}

/** Reads an endpoint. Ignores user and password before the host, and a path behind the port. */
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
    // In a URL, the percent sign before the zone of an IPv6 address is escaped.
    host: (scheme === undefined ? bracketed : bracketed?.replace('%25', '%')) ?? plain ?? address,
    port: Number(port ?? 0),
    path: undefined,
  }
}

/** Host and port, the `:authority` of calls to the endpoint. */
export function authorityOf(endpoint: Endpoint): string {
  if (endpoint.path !== undefined) return 'localhost'
  const host = endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host
  return `${host}:${endpoint.port}`
}
