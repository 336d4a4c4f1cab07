/** Calls the Cluster service of other members, as any client would, and so with the same permission checks. */
import { type Codec, type ErrorReason, errorReason, etcdserverpb, hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import { MetadataList } from '@etcd-ts/grpc'
import { messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import { CLUSTER_METADATA } from '../../api/rpc/cluster.ts'
import { type SecretsConfig, isTlsUrl, peerProtectsSecrets } from '../../consensus/membership/peer-secrets.ts'
import type { AutoPorts, Connection } from './auto-ports.ts'

const { AuthService, ClusterService } = etcdserverpb
const TIMEOUT_MS = 5000

export const RECOVER_ADVICE =
  'if a majority of the members has lost its data, stop all and run "etcdutl recover", with any --wal-dir (docs/operations/recovery.md), or restart all with --restore-from=members and their cluster-id as --replace-cluster'
const CLIENT_FLAGS =
  "check --trusted-ca-file, --client-cert-file with --client-key-file (default: --cert-file), and that the others allow that certificate's name; or SSL_CERT_FILE if clients need no certificate"
const TLS_ADVICE = `a TLS handshake failed: for client URLs, ${CLIENT_FLAGS}`
/** Why a peer URL cannot be used. Both ends say it, so that the log of an older member has the advice too. */
export const WEAK_PEER_URL = `this peer URL is less protected than the client URLs, so a member must join through those: ${CLIENT_FLAGS}`

const NEEDS_TOKEN = new Set<ErrorReason | undefined>([
  'userEmpty',
  'userNotFound',
  'permissionDenied',
  'invalidAuthToken',
  'authOldRevision',
])

interface Rpc<Init, Response> {
  readonly path: string
  readonly request: Pick<Codec<unknown, Init>, 'encode'>
  readonly response: {
    decode(bytes: Uint8Array): Response & { readonly header?: etcdserverpb.ResponseHeader | undefined }
  }
}

/** A member that has just served a linearizable read. */
export interface Contact {
  readonly clusterId: bigint
  readonly members: readonly etcdserverpb.Member[]
  /** @throws Error that names the method and the URL */
  call<Init, Response>(method: Rpc<Init, Response>, request: Init): Promise<Response>
}

interface Route {
  readonly url: string
  readonly kind: UrlKind
  /** Why the password must not be sent there. Undefined if it may. */
  readonly weakness: string | undefined
}

interface Endpoint extends Route {
  readonly connection: Connection
  clusterId: bigint
  token: string | undefined
}

class DeniedError extends Error {}

type JoinConfig = Pick<ServerConfig, 'joinUser' | 'joinPassword'> & SecretsConfig
type UrlKind = 'peer' | 'client'

export class MembershipClient {
  readonly #config: JoinConfig
  readonly #ports: Pick<AutoPorts, 'connect'>
  readonly #endpoints = new Map<string, Endpoint>()

  constructor(config: JoinConfig, ports: Pick<AutoPorts, 'connect'>) {
    this.#config = config
    this.#ports = ports
  }

  /**
   * Finds one of `members` that has a quorum. Tries the peer URLs first, and then the client URLs: etcd 3.6 and later serve
   * gRPC only there, and so does etcd-ts if its peer URLs are less protected.
   *
   * @throws Error that says what to do
   */
  async contact(clusterId: bigint, members: readonly Member[]): Promise<Contact> {
    const errors: unknown[] = []
    const [peers, clients] = [this.#routesTo(members, 'peer'), this.#routesTo(members, 'client')]
    // etcd 3.4 lists its members for anybody, so a response does not show that the password will not be needed.
    const isWeak = ({ weakness }: Route): boolean =>
      weakness !== undefined && this.#config.joinPassword !== ''
    const strong = [peers, clients].map((routes) => routes.filter((route) => !isWeak(route)))
    for (const routes of [...strong, [...peers, ...clients].filter(isWeak)]) {
      try {
        return await Promise.any(routes.map((route) => this.#contactAt(clusterId, route)))
      } catch (error) {
        errors.push(...((error as AggregateError).errors as unknown[]))
      }
    }
    const denied = errors.find((error) => error instanceof DeniedError)
    if (denied !== undefined) throw denied
    const causes = errors.map(messageOf).join('; ')
    throw new Error(`no member with a quorum responds; ${adviceOn(causes)}: ${causes}`)
  }

  #routesTo(members: readonly Member[], kind: UrlKind): Route[] {
    const urls = new Map(members.flatMap((member) => member[`${kind}Urls`].map((url) => [url, member])))
    return [...urls].map(([url, member]) => ({ url, kind, weakness: this.#weaknessOf(member, url, kind) }))
  }

  #weaknessOf({ clientUrls }: Member, url: string, kind: UrlKind): string | undefined {
    if (kind === 'peer')
      return peerProtectsSecrets(this.#config, isTlsUrl(url), clientUrls) ? undefined : WEAK_PEER_URL
    return isTlsUrl(url) || !clientUrls.some(isTlsUrl)
      ? undefined
      : 'the password goes only to its https client URLs'
  }

  async #contactAt(clusterId: bigint, route: Route): Promise<Contact> {
    const { url, kind } = route
    const endpoint = this.#endpoints.get(url) ?? {
      ...route,
      connection: this.#ports.connect(url, kind),
      clusterId,
      token: undefined,
    }
    endpoint.clusterId = clusterId
    this.#endpoints.set(url, endpoint)
    const call: Contact['call'] = (method, request) => this.#call(endpoint, method, request)
    const { members } = await call(ClusterService.MemberList, { linearizable: true })
    return { clusterId, members, call }
  }

  /** The password is sent only to a member that has asked for a user, and as well protected as a client would send it. */
  async #call<Init, Response>(
    endpoint: Endpoint,
    method: Rpc<Init, Response>,
    request: Init,
  ): Promise<Response> {
    const { joinUser: name, joinPassword: password } = this.#config
    try {
      return await send(endpoint, method, request).catch(async (error: unknown) => {
        if (password === '' || !NEEDS_TOKEN.has(errorReason(messageOf(error)))) throw error
        if (endpoint.weakness !== undefined) throw new Error(endpoint.weakness)
        endpoint.token = undefined
        endpoint.token = (await send(endpoint, AuthService.Authenticate, { name, password })).token
        return send(endpoint, method, request)
      })
    } catch (cause) {
      const reason = errorReason(messageOf(cause))
      // The URL may lead elsewhere by the next attempt.
      if (method.path === ClusterService.MemberList.path && this.#endpoints.get(endpoint.url) === endpoint) {
        this.#endpoints.delete(endpoint.url)
        endpoint.connection.close()
      }
      const message = `${method.path.split('/').at(-1)} at ${endpoint.url}: ${messageOf(cause)}`
      if (reason !== 'authFailed' && !NEEDS_TOKEN.has(reason)) throw new Error(message, { cause })
      throw new DeniedError(`${message}; set --join-user and --join-password to a user with the root role`)
    }
  }

  /** Ends the calls in progress. A later call connects again. */
  close(): void {
    for (const { connection } of this.#endpoints.values()) connection.close()
    this.#endpoints.clear()
  }
}

function adviceOn(causes: string): string {
  if (/\b(tls|x509): |bad certificate/.test(causes)) return `${TLS_ADVICE}; only ${RECOVER_ADVICE}`
  if (!causes.includes(WEAK_PEER_URL)) return RECOVER_ADVICE
  return `make the others' --advertise-client-urls reachable from here, or use peer TLS; only ${RECOVER_ADVICE}`
}

async function send<Init, Response>(
  { connection, clusterId, token }: Endpoint,
  method: Rpc<Init, Response>,
  request: Init,
): Promise<Response> {
  const metadata = MetadataList.from({
    [CLUSTER_METADATA]: hexId(clusterId),
    ...(token !== undefined && { token }),
  })
  const options = { metadata, deadlineMs: TIMEOUT_MS }
  const response = method.response.decode(
    await connection.unary(method.path, method.request.encode(request), options),
  )
  if (response.header?.clusterId !== clusterId) throw new Error('it belongs to another cluster')
  return response
}
