import { ROOT } from '@etcd-ts/auth'
import { verifiedNamesOf } from '../../../state-machine/auth/common-name.ts'
import { parseBasic } from '../../../state-machine/auth/http-requester.ts'
import type { HttpRequest } from '../../http/messages.ts'
import type { V2Access, V2Guard } from '../v2-parts.ts'
import type { V2Audit } from '../v2-audit.ts'
import type { V2AuthStore } from './auth-store.ts'
import { GUEST, mayAccess } from './role.ts'
import type { User } from './user.ts'

/**
 * Authorizes requests while v2 authentication is enabled. A client is identified by basic authentication, or by the
 * common name of its certificate (`--client-cert-auth`). An anonymous client gets the role `guest`.
 */
export class V2AuthGuard implements V2Guard {
  readonly #store: V2AuthStore
  readonly #trustsCertificates: boolean
  readonly #audit: Pick<V2Audit, 'identify'> | undefined

  constructor(store: V2AuthStore, trustsCertificates: boolean, audit?: Pick<V2Audit, 'identify'>) {
    this.#store = store
    this.#trustsCertificates = trustsCertificates
    this.#audit = audit
  }

  allowsKeys(request: HttpRequest, path: string, access: V2Access): boolean | Promise<boolean> {
    if (!this.#store.isEnabled) return true
    const may = (role: string, { recursive }: Pick<V2Access, 'recursive'>): boolean => {
      const found = this.#store.role(role)
      return found !== undefined && mayAccess(found, path, { write: access.write, recursive })
    }
    return this.#asUser(request, (user) => {
      if (user === 'invalid') return false
      // As in etcd, the recursive flag is ignored for guests: access to a path includes its subtree.
      if (user === 'anonymous') return may(GUEST, { recursive: false })
      // A user may list a role many times, and each check parses it.
      return [...new Set(user.roles)].some((role) => may(role, access))
    })
  }

  allowsMembers(request: HttpRequest, { write }: Pick<V2Access, 'write'>): boolean | Promise<boolean> {
    return !write || this.isRoot(request)
  }

  /** Whether the client has the root role, or authentication is disabled. */
  isRoot(request: HttpRequest): boolean | Promise<boolean> {
    if (!this.#store.isEnabled) return true
    return this.#asUser(request, (user) => typeof user !== 'string' && user.roles?.includes(ROOT) === true)
  }

  #asUser(
    request: HttpRequest,
    decide: (user: User | 'anonymous' | 'invalid') => boolean,
  ): boolean | Promise<boolean> {
    const decideFor = (user: User): boolean => {
      this.#audit?.identify(request, user.name)
      return decide(user)
    }
    const { authorization = '' } = request.headers
    if (authorization === '') {
      const user = this.#certificateUser(request)
      return user === undefined ? decide('anonymous') : decideFor(user)
    }
    const credentials = parseBasic(authorization)
    if (credentials === undefined) return decide('invalid')
    const user = this.#store.user(credentials.name)
    const { socket } = request
    const client = { address: socket.remoteAddress ?? '', isWaiting: () => !socket.destroyed }
    const matches = this.#store.passwords.check(credentials.password, user?.passwordHash, client)
    const onChecked = (isCorrect: boolean): boolean =>
      isCorrect && user !== undefined ? decideFor(user) : decide('invalid')
    return typeof matches === 'boolean' ? onChecked(matches) : matches.then(onChecked)
  }

  /** The first user whose name matches a common name in the client's certificate chain. */
  #certificateUser({ socket }: HttpRequest): User | undefined {
    if (!this.#trustsCertificates) return undefined
    for (const name of verifiedNamesOf(socket)) {
      const user = this.#store.user(name)
      if (user !== undefined) return user
    }
    return undefined
  }
}
