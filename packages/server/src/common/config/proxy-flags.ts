/** The flags of `etcd gateway start` and `etcd grpc-proxy start`. */

export type ProxyCommand = 'gateway' | 'grpc-proxy'

export function isProxyCommand(argument: string | undefined): argument is ProxyCommand {
  return argument === 'gateway' || argument === 'grpc-proxy'
}

export type ProxyFlagType = 'string' | 'strings' | 'bool' | 'int' | 'uint' | 'uint32' | 'duration'

/** The default is written as `--help` prints it, and is empty if there is none. */
export type ProxyFlag = readonly [type: ProxyFlagType, byDefault: string, help: string]

const gatewayFlags: Readonly<Record<string, ProxyFlag>> = {
  'discovery-srv': ['string', '', 'DNS domain whose SRV records list the members'],
  'discovery-srv-name': ['string', '', 'suffix of the service name in SRV queries'],
  endpoints: ['strings', '[127.0.0.1:2379]', 'comma-separated client endpoints of the members'],
  'insecure-discovery': ['bool', '', 'accept SRV records for connections without TLS'],
  'listen-addr': ['string', '"127.0.0.1:23790"', 'address to listen on'],
  'retry-delay': ['duration', '1m0s', 'delay before a failed endpoint is retried'],
  'trusted-ca-file': [
    'string',
    '',
    'CA file for discovered members in etcd; rejected, because TLS passes through',
  ],
}

const grpcProxyFlags: Readonly<Record<string, ProxyFlag>> = {
  'advertise-client-url': [
    'string',
    '"127.0.0.1:23790"',
    'address to advertise to clients; if empty, the member list has the members of the cluster',
  ],
  'auto-tls': ['bool', '', 'serve clients over TLS with a generated self-signed certificate'],
  cacert: ['string', '', 'CA file that verifies the certificates of members'],
  cert: ['string', '', 'client certificate file for connections to members; it must have no common name'],
  'cert-file': ['string', '', 'TLS certificate file for client connections'],
  'client-crl-file': ['string', '', 'certificate revocation list (CRL) for client certificates'],
  cors: ['strings', '', 'origins of the web pages that may request the HTTP pages; * allows all'],
  'data-dir': ['string', '"default.proxy"', 'data directory of the proxy'],
  debug: ['bool', '', 'log at debug level'],
  'dial-keepalive-time': ['duration', '', 'idle time after which the proxy pings a member; 0 disables pings'],
  'dial-keepalive-timeout': ['duration', '20s', 'time to wait for a member to respond to a ping'],
  'discovery-srv': ['string', '', 'DNS domain whose SRV records list the members'],
  'discovery-srv-name': ['string', '', 'suffix of the service name in SRV queries'],
  'enable-pprof': ['bool', '', 'serve runtime profiles at /debug/pprof/'],
  endpoints: ['strings', '[127.0.0.1:2379]', 'comma-separated client endpoints of the members'],
  'endpoints-auto-sync-interval': [
    'duration',
    '',
    'interval at which the endpoints are replaced by the client URLs of the voting members; 0 disables it',
  ],
  'experimental-enable-grpc-logging': ['bool', '', 'log every message that the proxy exchanges with members'],
  'experimental-leasing-prefix': [
    'string',
    '',
    'prefix of the leasing keys, which let the proxy serve linearizable reads from its cache',
  ],
  'experimental-serializable-ordering': [
    'bool',
    '',
    'never return an older revision than an earlier read did',
  ],
  'grpc-keepalive-interval': ['duration', '2h0m0s', 'idle time after which the proxy pings a client'],
  'grpc-keepalive-min-time': ['duration', '5s', 'minimum interval that a client must leave between pings'],
  'grpc-keepalive-timeout': ['duration', '20s', 'time to wait for a client to respond to a ping'],
  'host-whitelist': [
    'strings',
    '',
    'further hostnames under which browsers are served without TLS; * allows all',
  ],
  'insecure-discovery': ['bool', '', 'accept SRV records for connections without TLS'],
  'insecure-skip-tls-verify': ['bool', '', 'do not verify the certificates of members (for tests only)'],
  key: ['string', '', 'private key file for cert'],
  'key-file': ['string', '', 'private key file for cert-file'],
  'listen-addr': ['string', '"127.0.0.1:23790"', 'address to listen on'],
  'listen-cipher-suites': ['strings', '', 'allowed cipher suites for TLS 1.2'],
  'max-concurrent-streams': [
    'uint32',
    '4294967295',
    'maximum number of concurrent streams per client connection',
  ],
  'max-recv-bytes': [
    'int',
    '2147483647',
    'maximum size of a received message (default value is math.MaxInt32)',
  ],
  'max-send-bytes': ['int', '1572864', 'maximum size of a sent message (default value is 1.5 MiB)'],
  'metrics-addr': ['string', '', 'additional URL on which to serve /metrics'],
  namespace: ['string', '', 'prefix for all keys'],
  'permit-without-stream': ['bool', '', 'ping members even without active streams'],
  'resolver-prefix': ['string', '', 'key prefix under which the proxy registers itself'],
  'resolver-ttl': ['int', '', 'TTL of the registration, in seconds'],
  'self-signed-cert-validity': ['uint', '1', 'validity period of generated certificates, in years'],
  'tls-max-version': ['string', '', 'maximum TLS version for clients: TLS1.2 or TLS1.3'],
  'tls-min-version': ['string', '"TLS1.2"', 'minimum TLS version for clients: TLS1.2 or TLS1.3'],
  'trusted-ca-file': ['string', '', 'CA file that verifies client certificates'],
}

/** Flags that are accepted for compatibility, and ignored with a warning. */
export const ineffectiveProxyFlags: Readonly<Record<ProxyCommand, readonly string[]>> = {
  gateway: [],
  'grpc-proxy': ['enable-pprof', 'experimental-leasing-prefix'],
}

export const proxyCommands = {
  gateway: { about: 'start a TCP proxy', group: 'gateway related command', flags: gatewayFlags },
  'grpc-proxy': { about: 'start a gRPC proxy', group: 'grpc-proxy related command', flags: grpcProxyFlags },
} as const

export function groupUsage(command: ProxyCommand): string {
  return [
    'Usage:',
    `  etcd ${command} [command]`,
    '',
    'Available Commands:',
    `  start       ${proxyCommands[command].about}`,
    '',
    'Flags:',
    `  -h, --help   help for ${command}`,
    '',
    `Use "etcd ${command} [command] --help" for more information about a command.`,
    '',
  ].join('\n')
}

export function startUsage(command: ProxyCommand): string {
  const rows = Object.entries(proxyCommands[command].flags).map(([name, row]) => ({
    name,
    ...describe(name, row),
  }))
  rows.push({ name: 'help', flag: '  -h, --help', help: 'help for start' })
  rows.sort((a, b) => (a.name < b.name ? -1 : 1))
  const width = Math.max(...rows.map(({ flag }) => flag.length)) + 3
  const lines = rows.map(({ flag, help }) => flag.padEnd(width) + help)
  return ['Usage:', `  etcd ${command} start [flags]`, '', 'Flags:', ...lines, ''].join('\n')
}

function describe(name: string, [type, byDefault, help]: ProxyFlag): { flag: string; help: string } {
  return {
    flag: `      --${name}${type === 'bool' ? '' : ` ${type}`}`,
    help: byDefault === '' ? help : `${help} (default ${byDefault})`,
  }
}
