/** Creates a client from the global flags and their environment variables. */
import { milliseconds, quote, REDACTED } from '@etcd-ts/api'
import { lookupHost } from '@etcd-ts/platform/dns'
import { Client, NoEndpointsError, isConnectionError } from './client.ts'
import { readCaBundle, readKeyPair } from '../connection/tls-files.ts'
import type { Invocation } from './command.ts'
import { totalTimeout } from './deadline.ts'
import { ExitCode, failed } from './failure.ts'
import { listMembers } from './members.ts'
import type { HttpRequest, TransportOptions } from './transport.ts'
import { parseUrl, urlText } from './url.ts'

const DEFAULT_ENDPOINTS = 'http://127.0.0.1:2379,http://127.0.0.1:4001'
const DIAL_TIMEOUT_MS = 30_000

export interface OpenOptions {
  /** Fetch the endpoints from the cluster first, unless `--no-sync` is set. Default: true */
  readonly sync?: boolean
}

/** @throws Error if the flags are invalid, Failure if no endpoint is reachable */
export async function openClient(
  { globals, io }: Pick<Invocation, 'globals' | 'io'>,
  { sync = true }: OpenOptions = {},
): Promise<Client> {
  const call = { globals, io }
  const debug = (text: string): void => {
    if (globals.bool('debug')) io.err(`${text}\n`)
  }
  const client = new Client({
    endpoints: (await endpointsOf(call)).map((endpoint) => urlText(parseUrl(endpoint))),
    transport: await transportOf(call),
    credentials: await credentialsOf(call),
    headerTimeoutMs: milliseconds(globals.integer('timeout')),
    onRequest: (request) => debug(`cURL Command: ${curlCommand(request)}`),
  })
  if (sync && !globals.bool('no-sync')) {
    debug(`start to sync cluster using endpoints(${client.endpoints.join(',')})`)
    await syncEndpoints(client, call)
    debug(`got endpoints(${client.endpoints.join(',')}) after sync`)
  }
  debug(`Cluster-Endpoints: ${client.endpoints.join(', ')}`)
  return client
}

type Call = Pick<Invocation, 'globals' | 'io'>

async function syncEndpoints(client: Client, { globals, io }: Call): Promise<void> {
  try {
    const members = await listMembers(client, totalTimeout(globals))
    const urls = members.flatMap(({ clientURLs }) => clientURLs ?? [])
    if (urls.some((url) => client.endpoints.includes(url)) || !(await areUnresolvable(urls)))
      client.setEndpoints(urls)
  } catch (error) {
    if (error instanceof NoEndpointsError) {
      const tried = client.endpoints.join(',')
      io.err('etcd cluster has no published client endpoints.\n')
      io.err(`Try '--no-sync' if you want to access non-published client endpoints(${tried}).\n`)
      throw failed(ExitCode.ServerError, error)
    }
    if (isConnectionError(error)) throw failed(ExitCode.BadConnection, error as Error)
    // On any other error, keep the configured endpoints. The command's own request will report the problem.
  }
}

/** Members in containers advertise names that their host does not know. It reaches them at published ports. */
async function areUnresolvable(urls: readonly string[]): Promise<boolean> {
  const names = urls.flatMap((url) => /^https?:\/\/([\w.-]+)/.exec(url)?.[1] ?? [])
  if (names.length === 0 || names.length < urls.length) return false
  return Promise.any(names.map((name) => lookupHost(name))).then(
    () => false,
    () => true,
  )
}

function curlCommand({ method, url, body }: HttpRequest): string {
  // A key's value is form-encoded, so only the JSON of a user can match.
  const shown = body?.replace(/"password":"(?:[^"\\]|\\.)*"/, `"password":"${REDACTED}"`)
  return `curl -X ${method} ${urlText(url)}${shown === undefined ? '' : ` -d ${quote(shown)}`}`
}

/** The value of a flag, falling back to its environment variable. */
function setting({ globals, io }: Call, flag: string, variable: string): string {
  const given = globals.text(flag)
  return given === '' ? (io.env[variable] ?? '') : given
}

async function endpointsOf(call: Call): Promise<string[]> {
  const discovered = await discoveredEndpoints(call)
  if (discovered.length > 0) return discovered
  const texts = [
    setting(call, 'endpoints', 'ETCDCTL_ENDPOINTS'),
    setting(call, 'endpoint', 'ETCDCTL_ENDPOINT'),
    setting(call, 'peers', 'ETCDCTL_PEERS'),
  ]
  return (texts.find((text) => text !== '') ?? DEFAULT_ENDPOINTS).split(',')
}

function discoveryOf(call: Call): { domain: string; insecure: boolean; serviceSuffix: string } {
  return {
    domain: setting(call, 'discovery-srv', 'ETCDCTL_DISCOVERY_SRV'),
    insecure:
      call.globals.bool('insecure-discovery') || (call.io.env['ETCDCTL_INSECURE_DISCOVERY'] ?? '') !== '',
    serviceSuffix: call.io.env['ETCDCTL_DISCOVERY_SRV_NAME'] ?? '',
  }
}

async function discoveredEndpoints(call: Call): Promise<string[]> {
  const { domain, insecure, serviceSuffix } = discoveryOf(call)
  if (domain === '') return []
  const { discover } = await import('../connection/discovery.ts')
  const found = await discover(domain, { serviceSuffix, insecure: true })
  if (insecure) return found
  return found.filter((endpoint) => {
    const isSecure = !endpoint.startsWith('http://')
    if (!isSecure) call.io.err(`ignoring discovered insecure endpoint ${quote(endpoint)}\n`)
    return isSecure
  })
}

async function transportOf(call: Call): Promise<TransportOptions> {
  const ca = setting(call, 'ca-file', 'ETCDCTL_CA_FILE')
  const cert = setting(call, 'cert-file', 'ETCDCTL_CERT_FILE')
  const key = setting(call, 'key-file', 'ETCDCTL_KEY_FILE')
  if ((cert === '') !== (key === '')) {
    throw new Error(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`)
  }
  const bundle = ca === '' ? undefined : readCaBundle(ca)
  const { domain, insecure } = discoveryOf(call)
  const totalMs = milliseconds(call.globals.integer('total-timeout'))
  return {
    ...(cert !== '' && readKeyPair(cert, key)),
    ...(bundle && { ca: bundle }),
    ...(domain !== '' && !insecure && { serverName: domain }),
    dialTimeoutMs: totalMs === 0 ? DIAL_TIMEOUT_MS : Math.min(totalMs, DIAL_TIMEOUT_MS),
  }
}

async function credentialsOf(call: Call): Promise<{ name: string; password: string } | undefined> {
  const user = setting(call, 'username', 'ETCDCTL_USERNAME')
  if (user === '') return undefined
  const colon = user.indexOf(':')
  if (colon < 0) return { name: user, password: await call.io.readSecret('Password: ') }
  return { name: user.slice(0, colon), password: user.slice(colon + 1) }
}
