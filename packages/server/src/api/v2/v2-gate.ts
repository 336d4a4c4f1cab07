import { ApiError } from '@etcd-ts/api'
import { V2Code } from '@etcd-ts/v2store'
import type { V2Route } from '../../state-machine/auth/access-table.ts'
import { type HttpRequesterParts, httpRequester } from '../../state-machine/auth/http-requester.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { sendKeyError, sendMessage } from './responses.ts'
import type { V2AuthStore } from './auth/auth-store.ts'
import { GUEST } from './auth/role.ts'
import { KEYS_ROOT, requestError } from './keys-request.ts'
import type { V2Audit } from './v2-audit.ts'

export interface V2GateParts extends HttpRequesterParts {
  readonly config: Pick<ServerConfig, 'isV2Requested' | 'requireAuth'>
  readonly cluster: Pick<Cluster, 'v2'>
  readonly logger: Logger
}

/**
 * The state of the v2 API while v3 authentication is enabled.
 *
 * - `closed`: all requests for keys, users and roles are rejected.
 * - `unprotected`: anonymous clients can read or write keys.
 * - `protected`: v2 authentication is enabled, and the role `guest` has no permissions.
 */
export type V2State = 'closed' | 'unprotected' | 'protected'

const CLOSED =
  'the v2 API is closed while v3 authentication is on; to use it, start the members with --enable-v2'
const ROOT_ONLY = 'v3 authentication is on: membership changes require a v3 user with the role root'

/**
 * Prevents the v2 API, which is served by default and has its own users, from bypassing v3 authentication.
 *
 * While v3 authentication is enabled, the v2 API stays open only if `--enable-v2` was set explicitly or the v2 store
 * holds data. With `--require-auth`, data is not enough: the API must be protected.
 */
export class V2Gate {
  readonly #parts: V2GateParts
  readonly #users: V2AuthStore
  readonly #audit: Pick<V2Audit, 'identify'> | undefined
  /** Cached per store index, because each read of the role `guest` counts in the store's statistics. */
  #guests = { index: -1, haveAccess: true }
  #hasWarned = false

  constructor(parts: V2GateParts, users: V2AuthStore, audit?: Pick<V2Audit, 'identify'>) {
    this.#parts = parts
    this.#users = users
    this.#audit = audit
  }

  /** Undefined while v3 authentication is disabled. */
  get state(): V2State | undefined {
    if (!this.#parts.authStore.isEnabled) return undefined
    if (!this.#isOpen()) return 'closed'
    return this.#guestsHaveAccess() ? 'unprotected' : 'protected'
  }

  /** Logs a warning if the API has become unprotected since the last call. */
  warnIfUnprotected(): void {
    const isUnprotected = this.state === 'unprotected'
    if (isUnprotected && !this.#hasWarned) {
      this.#parts.logger.warn(
        'v3 authentication does not protect the v2 API; anonymous clients can use its keys',
        {
          reason: this.#parts.config.isV2Requested ? '--enable-v2 is given' : 'the v2 store is in use',
          advice: 'start with --enable-v2=false, or enable v2 authentication and remove the role guest',
        },
      )
    }
    this.#hasWarned = isUnprotected
  }

  /** What `admits` would now decide for `/v2/keys`. */
  get admitsKeys(): boolean {
    return !this.#parts.requesters.isRequired || this.#isOpen()
  }

  /** @returns whether the request may proceed; if not, a response has been sent */
  admits(request: HttpRequest, response: HttpResponse, route: V2Route): boolean | Promise<boolean> {
    if (!this.#parts.requesters.isRequired) return true
    const need = request.method === 'GET' || request.method === 'HEAD' ? route.read : route.write
    if (need !== 'root' && this.#isOpen()) return true
    if (need !== 'openV2') return this.#admitsUser(request, response, need === 'root')
    // v2 clients can parse errors from `/v2/keys` only in this format.
    if (route.path === '/v2/keys') sendKeyError(response, requestError(V2Code.unauthorized, CLOSED))
    else sendMessage(response, 401, CLOSED)
    return false
  }

  async #admitsUser(request: HttpRequest, response: HttpResponse, needsRoot: boolean): Promise<boolean> {
    const { headers, socket } = request
    try {
      const requester = await httpRequester(this.#parts, { authorization: headers.authorization, socket })
      if (requester !== undefined) this.#audit?.identify(request, requester.user)
      if (needsRoot) this.#parts.authStore.checkRoot(requester)
      return true
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      sendMessage(response, 401, `${needsRoot ? ROOT_ONLY : CLOSED} (${error.message})`)
      return false
    }
  }

  #isOpen(): boolean {
    const { config, cluster } = this.#parts
    if (config.requireAuth) return config.isV2Requested || !this.#guestsHaveAccess()
    return config.isV2Requested || cluster.v2.hasEntries(KEYS_ROOT) || this.#users.hasUsersOrRoles
  }

  #guestsHaveAccess(): boolean {
    const { index } = this.#parts.cluster.v2
    if (this.#guests.index !== index) {
      const { read, write } = this.#users.role(GUEST)?.permissions ?? {}
      const haveAccess = !this.#users.isEnabled || (read?.length ?? 0) + (write?.length ?? 0) > 0
      this.#guests = { index, haveAccess }
    }
    return this.#guests.haveAccess
  }
}
