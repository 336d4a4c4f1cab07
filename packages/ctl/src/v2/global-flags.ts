import type { FlagSpec } from './flags.ts'

export const globalFlags: readonly FlagSpec[] = [
  { names: ['debug'], type: 'bool', usage: 'print each request to stderr as a curl command' },
  {
    names: ['no-sync'],
    type: 'bool',
    usage: 'use only the given endpoints, instead of fetching the member list',
  },
  {
    names: ['output', 'o'],
    type: 'string',
    default: 'simple',
    usage: 'output format (`simple`, `extended` or `json`)',
  },
  { names: ['discovery-srv', 'D'], type: 'string', usage: 'domain whose DNS SRV records list the endpoints' },
  { names: ['insecure-discovery'], type: 'bool', usage: 'accept SRV records of endpoints without TLS' },
  { names: ['peers', 'C'], type: 'string', usage: 'DEPRECATED - use "--endpoints"' },
  { names: ['endpoint'], type: 'string', usage: 'DEPRECATED - use "--endpoints"' },
  {
    names: ['endpoints'],
    type: 'string',
    usage: 'comma-separated client URLs (default: "http://127.0.0.1:2379,http://127.0.0.1:4001")',
  },
  { names: ['cert-file'], type: 'string', usage: 'TLS client certificate file' },
  { names: ['key-file'], type: 'string', usage: 'TLS client key file' },
  { names: ['ca-file'], type: 'string', usage: 'CA bundle for verifying server certificates' },
  {
    names: ['username', 'u'],
    type: 'string',
    usage: 'user to authenticate as, user[:password]; prompts for a missing password',
  },
  { names: ['timeout'], type: 'duration', default: '2s', usage: 'timeout for each request' },
  {
    names: ['total-timeout'],
    type: 'duration',
    default: '5s',
    usage: 'timeout for the whole command, except watch',
  },
]
