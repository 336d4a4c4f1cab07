import { ApiError } from '@etcd-ts/api'
import { V2Code } from '@etcd-ts/v2store'
import type { V2Route } from '../../state-machine/auth/access-table.ts'
import {
  type HttpRequesterParts,
  httpRequester,
  parseBasic,
} from '../../state-machine/auth/http-requester.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { sendKeyError, sendMessage } from './responses.ts'
import type { V2AuthStore } from './auth/auth-store.ts'
import { GUEST } from './auth/role.ts'
import { requestError } from './keys-request.ts'
import type { V2Audit } from './v2-audit.ts'

export interface V2GateParts extends HttpRequesterParts {
  readonly config: Pick<ServerConfig, 'isV2Requested'>
  readonly cluster: Pick<Cluster, 'v2'>
  readonly logger: Logger
}

/**
 * The state of the v2 API while v3 authentication is enabled.
 *
 * - `closed`: all requests for keys are rejected. Root can still set up v2 authentication.
 * - `unprotected`: `--enable-v2` is set, and anonymous clients can read or write keys.
 * - `protected`: v2 authentication is enabled, and the role `guest` has no permissions.
 */
export type V2State = 'closed' | 'unprotected' | 'protected'

const CLOSED =
  'the v2 API is closed while v3 authentication is on; to use it, enable its own authentication and remove the role guest (docs/operations/security.md), or open it to everybody by starting the members with --enable-v2'
const ROOT_ONLY = 'v3 authentication is on: membership changes require a v3 user with the role root'

/**
 * Prevents the v2 API, which is served by default and has its own users, from bypassing v3 authentication.
 *
 * While v3 authentication is enabled, the v2 API stays open only if `--enable-v2` was set explicitly, or its own
 * authentication protects it.
 */
export class V2Gate {
  readonly #parts: V2GateParts
  readonly #users: V2AuthStore
  readonly #audit: Pick<V2Audit, 'identify'> | undefined
  /** Cached per store index, because every request needs it, and the role `guest` has to be parsed. */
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
          advice: 'start without --enable-v2, or enable v2 authentication and remove the role guest',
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
    if (need === 'root') return this.#admitsUser(request, response, { needsRoot: true, rejection: ROOT_ONLY })
    if (need === 'openV2OrUser')
      return this.#admitsUser(request, response, { needsRoot: false, rejection: CLOSED })
    if (need === 'openV2OrSetup') {
      // From then on, only v2's root can read or change users and roles.
      if (this.#users.isEnabled) return true
      // A name and password are those of a v2 user here.
      if (parseBasic(request.headers.authorization ?? '') === undefined)
        return this.#admitsUser(request, response, { needsRoot: true, rejection: CLOSED })
    }
    // v2 clients can parse errors from `/v2/keys` only in this format.
    if (route.path === '/v2/keys') sendKeyError(response, requestError(V2Code.unauthorized, CLOSED))
    else sendMessage(response, 401, CLOSED)
    return false
  }

  async #admitsUser(
    request: HttpRequest,
    response: HttpResponse,
    { needsRoot, rejection }: { needsRoot: boolean; rejection: string },
  ): Promise<boolean> {
    const { headers, socket } = request
    try {
      const requester = await httpRequester(this.#parts, { authorization: headers.authorization, socket })
      if (requester !== undefined) this.#audit?.identify(request, requester.user)
      if (needsRoot) this.#parts.authStore.checkRoot(requester)
      return true
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      sendMessage(response, 401, `${rejection} (${error.message})`)
      return false
    }
  }

  #isOpen(): boolean {
    return this.#parts.config.isV2Requested || !this.#guestsHaveAccess()
  }

  #guestsHaveAccess(): boolean {
    const { v2 } = this.#parts.cluster
    const { index } = v2
    if (this.#guests.index !== index) {
      const { read, write } = v2.uncounted(() => this.#users.role(GUEST))?.permissions ?? {}
      const haveAccess = !this.#users.isEnabled || (read?.length ?? 0) + (write?.length ?? 0) > 0
      this.#guests = { index, haveAccess }
    }
    return this.#guests.haveAccess
  }
}
