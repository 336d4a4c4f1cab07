import { REDACTED, withoutUserPassword } from '@etcd-ts/api'
import type { FlagSpec } from '../cli/flags.ts'
import { outputVersionFlag } from '../output/style.ts'

/** The global flags. Each has an environment variable: `--dial-timeout` is `ETCDCTL_DIAL_TIMEOUT`. */
export const globalFlags: readonly FlagSpec[] = [
  {
    name: 'endpoints',
    type: 'strings',
    default: '127.0.0.1:2379',
    usage: 'comma-separated client addresses of the members',
  },
  { name: 'debug', type: 'bool', usage: 'write client debug logs to stderr' },
  {
    name: 'write-out',
    short: 'w',
    type: 'string',
    default: 'simple',
    usage: 'output format: simple, json, protobuf, table or fields',
  },
  outputVersionFlag,
  { name: 'hex', type: 'bool', usage: 'print bytes as \\xNN, and member IDs in JSON as hexadecimal' },
  {
    name: 'dial-timeout',
    type: 'duration',
    default: '2s',
    usage: 'timeout for establishing a connection; 0: no timeout',
  },
  {
    name: 'command-timeout',
    type: 'duration',
    default: '5s',
    usage: 'timeout for short-running commands, excluding the dial timeout',
  },
  {
    name: 'keepalive-time',
    type: 'duration',
    default: '2s',
    usage: 'interval between keepalive pings; 0: no pings',
  },
  {
    name: 'keepalive-timeout',
    type: 'duration',
    default: '6s',
    usage: 'timeout for the response to a keepalive ping',
  },
  {
    name: 'max-request-bytes',
    type: 'int',
    newer: true,
    usage: 'maximum size of a request in bytes; 0: 2 MiB',
  },
  {
    name: 'max-recv-bytes',
    type: 'int',
    newer: true,
    usage: 'maximum size of a response in bytes; 0: the gRPC maximum',
  },
  {
    name: 'insecure-transport',
    type: 'bool',
    default: 'true',
    usage: 'connect without TLS to endpoints without a scheme, unless a certificate is given',
  },
  {
    name: 'insecure-discovery',
    type: 'bool',
    default: 'true',
    usage: 'accept SRV records of endpoints without TLS',
  },
  {
    name: 'insecure-skip-tls-verify',
    type: 'bool',
    usage: "skip verification of the server's certificate (for tests only)",
  },
  { name: 'cert', type: 'string', usage: 'TLS client certificate file' },
  { name: 'key', type: 'string', usage: 'TLS client key file' },
  { name: 'cacert', type: 'string', usage: 'CA bundle for verifying server certificates' },
  {
    name: 'auth-jwt-token',
    type: 'string',
    newer: true,
    usage: 'JWT to authenticate with, instead of a user name and password',
    redact: () => REDACTED,
  },
  {
    name: 'user',
    type: 'string',
    usage: 'user to authenticate as, NAME[:PASSWORD]; prompts for a missing password',
    redact: withoutUserPassword,
  },
  {
    name: 'password',
    type: 'string',
    usage: 'password; --user then contains only the name',
    redact: () => REDACTED,
  },
  {
    name: 'discovery-srv',
    short: 'd',
    type: 'string',
    usage: 'domain whose DNS SRV records list the endpoints',
  },
  { name: 'discovery-srv-name', type: 'string', usage: 'suffix of the SRV service name' },
]
