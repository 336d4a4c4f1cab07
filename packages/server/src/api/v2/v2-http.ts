import { ApiError } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import type { Audit } from '../../state-machine/audit/audit.ts'
import type { V2Route } from '../../state-machine/auth/access-table.ts'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import { sendOk, sendNotFound, rejectsMethod } from '../http/responses.ts'
import type { RequestTarget } from '../http/target.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { V2AuthGuard } from './auth/auth-guard.ts'
import { V2AuthHttp } from './auth/auth-http.ts'
import { V2AuthStore, hasV2Users } from './auth/auth-store.ts'
import type { V2Guard, V2Parts } from './v2-parts.ts'
import { failing } from './failures.ts'
import { Keys } from './keys.ts'
import { Members, type MembersParts } from './members.ts'
import { sendKeyError } from './responses.ts'
import { Stats, type StatsParts } from './stats.ts'
import type { V2Admission } from './v2-admission.ts'
import { V2Audit } from './v2-audit.ts'
import { V2Gate, type V2GateParts } from './v2-gate.ts'
import { V2Quota, type V2QuotaParts } from './v2-quota.ts'

export interface V2HttpParts extends V2Parts, MembersParts, StatsParts {
  readonly cluster: Cluster
  readonly loop: V2Parts['loop'] & MembersParts['loop'] & StatsParts['loop']
  readonly authStore: Pick<AuthStore, 'mayBeEnabled'>
  readonly audit?: Audit | undefined
}

export const V2_KEYS = '/v2/keys'
/**
 * A client that closes its connection after this long has given up, and may have written again at another member. An earlier
 * close cannot be told from the half-close with which some clients end a request.
 */
const ABANDONED_AFTER_MS = 250
const MEMBERS = '/v2/members'

export class V2Http<Gate extends Pick<V2Gate, 'admits' | 'admitsKeys'> = V2Gate> {
  readonly gate: Gate
  readonly #keys: Keys
  readonly #members: Members
  readonly #stats: Stats
  readonly #auth: Pick<V2AuthHttp, 'handle'>
  readonly #parts: V2HttpParts
  readonly #audit: V2Audit | undefined

  /**
   * @param gate checked first, against v3 authentication
   * @param guard authorizes key and member requests against v2 users and roles
   * @param auth serves `/v2/auth`
   */
  constructor(
    parts: V2HttpParts,
    gate: Gate,
    guard: V2Guard,
    auth: Pick<V2AuthHttp, 'handle'>,
    audit?: V2Audit,
  ) {
    this.gate = gate
    this.#keys = new Keys(parts, gate, guard)
    this.#members = new Members(parts, guard)
    this.#stats = new Stats(parts)
    this.#auth = auth
    this.#parts = parts
    this.#audit = audit
  }

  /** Assembles the v2 API of a member. @param trustsCertificates the value of `--client-cert-auth` */
  static of(
    given: Omit<V2HttpParts & V2QuotaParts, 'proposer'> & V2GateParts & { readonly v2Admission: V2Admission },
    trustsCertificates: boolean,
  ): V2Http {
    const parts = { ...given, proposer: new V2Quota({ ...given, proposer: given.v2Admission }) }
    const store = new V2AuthStore(parts)
    const audit = parts.audit && new V2Audit(parts.audit, parts.barrier)
    const guard = new V2AuthGuard(store, trustsCertificates, audit)
    const gate = new V2Gate(parts, store, audit)
    return new V2Http(parts, gate, guard, new V2AuthHttp(store, guard, parts), audit)
  }

  /** @param route the access-table row for the request's path */
  handle(request: HttpRequest, given: HttpResponse, target: RequestTarget, route: V2Route): void {
    if (this.#audit?.rejects(request, given) === true) return
    const response = this.#audit?.follow(request, given, target.path) ?? given
    const { loop, barrier, clock } = this.#parts
    if (!this.#catchesUpFirst(request, route)) {
      this.#admit(request, response, target, route)
      return
    }
    const abandonedAtMs = clock.monotonicMs() + ABANDONED_AFTER_MS
    loop
      .catchUp()
      .then(() => {
        const isClosed = given.destroyed || request.socket.readableEnded
        if (isClosed && clock.monotonicMs() > abandonedAtMs) throw new ApiError('timeout')
        this.#admit(request, response, target, route)
      })
      .catch(failing(barrier, response, route.path === V2_KEYS ? sendKeyError : undefined))
  }

  /** Apply does not check v2 writes, which need a leader in any case. A member that is behind must not check them either. */
  #catchesUpFirst({ method }: HttpRequest, route: V2Route): boolean {
    if (method === 'GET' || method === 'HEAD') return false
    const { selfHealing, cluster, authStore } = this.#parts
    return (
      selfHealing.condition.is === 'joining' ||
      hasV2Users(cluster.v2) ||
      (route.write === 'root' && authStore.mayBeEnabled)
    )
  }

  #admit(request: HttpRequest, response: HttpResponse, target: RequestTarget, route: V2Route): void {
    const isAdmitted = this.gate.admits(request, response, route)
    if (isAdmitted === true) this.#serve(request, response, target)
    else if (isAdmitted !== false) {
      isAdmitted
        .then((is) => is && this.#serve(request, response, target))
        .catch(failing(this.#parts.barrier, response))
    }
  }

  #serve(request: HttpRequest, response: HttpResponse, { path, query }: RequestTarget): void {
    if (path === V2_KEYS || path.startsWith(`${V2_KEYS}/`)) {
      this.#keys.handle(request, response, path.slice(V2_KEYS.length), query)
    } else if (path === MEMBERS || path.startsWith(`${MEMBERS}/`)) {
      this.#members.handle(request, response, path.slice(MEMBERS.length + 1))
    } else if (path === '/v2/machines') {
      if (!rejectsMethod(request, response, ['GET', 'HEAD'])) this.#machines(response)
    } else if (path === '/v2/stats/self') {
      if (!rejectsMethod(request, response, ['GET'])) this.#stats.self(response)
    } else if (path === '/v2/stats/leader') {
      if (!rejectsMethod(request, response, ['GET'])) this.#stats.leader(response)
    } else if (path === '/v2/stats/store') {
      if (!rejectsMethod(request, response, ['GET'])) this.#stats.store(response)
    } else if (!this.#auth.handle(request, response, path)) {
      sendNotFound(response)
    }
  }

  /** Sends the client URLs of all members as comma-separated text. */
  #machines(response: HttpResponse): void {
    const urls = this.#parts.cluster.members().flatMap(({ clientUrls }) => clientUrls)
    const text = urls.sort().join(', ')
    sendOk(response, 'text/plain; charset=utf-8', text)
  }
}
