import { JsonError, formatJson, hexId } from '@etcd-ts/api'
import { V2Code, V2Error } from '@etcd-ts/v2store'
import type { HttpRequest, HttpResponse } from '../../http/messages.ts'
import { refusesMethod } from '../../http/answer.ts'
import { collectBody } from '../../http/whole-body.ts'
import { answerJson, answerMessage, whenKnown } from '../answers.ts'
import { V2AuthError } from './auth-error.ts'
import type { V2AuthGuard } from './auth-guard.ts'
import { type Fields, parseFields } from './auth-json.ts'
import type { V2AuthStore } from './auth-store.ts'
import { type Role, isEmpty, parseRole, roleJson } from './role.ts'
import { type User, parseUserRequest, userJson } from './user.ts'

const PREFIX = '/v2/auth/'
const BODY_BYTES_MAX = 1024 * 1024

/** `/v2/auth`: users, roles, and the switch that turns authentication on. */
export class V2AuthHttp {
  readonly #store: V2AuthStore
  readonly #guard: V2AuthGuard
  readonly #clusterId: string

  constructor(store: V2AuthStore, guard: V2AuthGuard, clusterId: bigint) {
    this.#store = store
    this.#guard = guard
    this.#clusterId = hexId(clusterId)
  }

  /** @returns false for any other path */
  handle(request: HttpRequest, response: HttpResponse, path: string): boolean {
    if (!path.startsWith(PREFIX)) return false
    const [resource = '', ...names] = path.slice(PREFIX.length).replace(/\/$/, '').split('/')
    if (path === `${PREFIX}enable`) {
      const answer = (): Promise<void> => this.#enable(request, response)
      // Everybody may know whether authentication is on.
      const isAllowed = request.method === 'GET' || this.#guard.isRoot(request)
      this.#serve(request, response, ['GET', 'PUT', 'DELETE'], answer, isAllowed)
    } else if (resource !== 'users' && resource !== 'roles') {
      return false
    } else if (names.length > 1) {
      answerMessage(response, 400, 'Invalid path')
    } else if (names[0] === undefined) {
      const list = resource === 'users' ? () => this.#users(response) : () => this.#roles(response)
      this.#serve(request, response, ['GET'], list)
    } else {
      const name = names[0]
      const one =
        resource === 'users'
          ? () => this.#user(request, response, name)
          : () => this.#role(request, response, name)
      this.#serve(request, response, ['GET', 'PUT', 'DELETE'], one)
    }
    return true
  }

  /** Answers a request, if it is allowed, and reports errors to the client. */
  #serve(
    request: HttpRequest,
    response: HttpResponse,
    methods: readonly string[],
    answer: () => void | Promise<void>,
    mayAsk = this.#guard.isRoot(request),
  ): void {
    if (refusesMethod(request, response, methods)) return
    const fail = (error: unknown): void => answerFailure(response, error)
    whenKnown(
      mayAsk,
      (isAllowed) => {
        if (!isAllowed) {
          answerMessage(response, 401, 'Insufficient credentials')
          return
        }
        response.setHeader('X-Etcd-Cluster-Id', this.#clusterId)
        try {
          answer()?.catch(fail)
        } catch (error) {
          fail(error)
        }
      },
      fail,
    )
  }

  async #enable(request: HttpRequest, response: HttpResponse): Promise<void> {
    if (request.method === 'GET') {
      answerJson(response, 200, `{"enabled":${this.#store.isEnabled}}\n`)
      return
    }
    await (request.method === 'PUT' ? this.#store.enable() : this.#store.disable())
    answerJson(response, 200, '')
  }

  // ---- users

  #users(response: HttpResponse): void {
    const users = this.#store.userNames().map((name) => this.#existingUser(name))
    const json = users.map((user) => {
      const roles = (user.roles ?? []).flatMap((name) => this.#store.role(name) ?? [])
      return userWithRolesJson(user, roles)
    })
    answerJson(response, 200, json.length === 0 ? '{"users":null}\n' : `{"users":[${json.join(',')}]}\n`)
  }

  async #user(request: HttpRequest, response: HttpResponse, name: string): Promise<void> {
    switch (request.method) {
      case 'GET': {
        const user = this.#existingUser(name)
        const roles = (user.roles ?? []).map((role) => this.#existingRole(role))
        answerJson(response, 200, `${userWithRolesJson(user, roles)}\n`)
        return
      }
      case 'PUT':
        await this.#putUser(await readFields(request), response, name)
        return
      default:
        await this.#store.deleteUser(name)
        answerJson(response, 200, '')
    }
  }

  async #putUser(fields: Fields | undefined, response: HttpResponse, name: string): Promise<void> {
    const asked = parsed(fields, parseUserRequest)
    if (asked === undefined) {
      answerMessage(response, 400, 'Invalid JSON in request body.')
    } else if (asked.name !== name) {
      answerMessage(response, 400, 'User JSON name does not match the name in the URL')
    } else if (asked.grant.length === 0 && asked.revoke.length === 0) {
      const { user, isNew } =
        asked.roles.length > 0
          ? { user: await this.#store.createUser(asked), isNew: false }
          : await this.#store.createOrUpdateUser(asked)
      // Like etcd, which answers 201 only for users without roles.
      answerJson(response, isNew ? 201 : 200, `${userJson(user)}\n`)
    } else if (asked.roles.length > 0) {
      answerMessage(response, 400, 'User JSON contains both roles and grant/revoke')
    } else {
      answerJson(response, 200, `${userJson(await this.#store.updateUser(asked))}\n`)
    }
  }

  #existingUser(name: string): User {
    const user = this.#store.user(name)
    if (user === undefined) throw new V2AuthError(404, `User ${name} does not exist.`)
    return user
  }

  // ---- roles

  #roles(response: HttpResponse): void {
    const roles = this.#store.roleNames().map((name) => roleJson(this.#existingRole(name)))
    answerJson(response, 200, `{"roles":[${roles.join(',')}]}\n`)
  }

  async #role(request: HttpRequest, response: HttpResponse, name: string): Promise<void> {
    switch (request.method) {
      case 'GET':
        answerJson(response, 200, `${roleJson(this.#existingRole(name))}\n`)
        return
      case 'PUT':
        await this.#putRole(await readFields(request), response, name)
        return
      default:
        await this.#store.deleteRole(name)
        answerJson(response, 200, '')
    }
  }

  async #putRole(fields: Fields | undefined, response: HttpResponse, name: string): Promise<void> {
    const asked = parsed(fields, parseRole)
    if (asked === undefined) {
      answerMessage(response, 400, 'Invalid JSON in request body.')
    } else if (asked.name !== name) {
      answerMessage(response, 400, 'Role JSON name does not match the name in the URL')
    } else if (isEmpty(asked.grant) && isEmpty(asked.revoke)) {
      await this.#store.createRole(asked)
      answerJson(response, 201, `${roleJson(asked)}\n`)
    } else if (!isEmpty(asked.permissions)) {
      answerMessage(response, 400, 'Role JSON contains both permissions and grant/revoke')
    } else {
      answerJson(response, 200, `${roleJson(await this.#store.updateRole(asked))}\n`)
    }
  }

  #existingRole(name: string): Role {
    const role = this.#store.role(name)
    if (role === undefined) throw new V2AuthError(404, `Role ${name} does not exist.`)
    return role
  }
}

function answerFailure(response: HttpResponse, error: unknown): void {
  if (error instanceof V2AuthError) answerMessage(response, error.status, error.message)
  else if (error instanceof V2Error && error.code === V2Code.storeFull)
    answerMessage(response, 400, `${error.message}: ${error.cause}`)
  else answerMessage(response, 500, 'Internal Server Error')
}

function userWithRolesJson({ name }: User, roles: readonly Role[]): string {
  const list = roles.length === 0 ? '' : `,"roles":[${roles.map(roleJson).join(',')}]`
  return `{"user":${formatJson(name)}${list}}`
}

/** The fields of a JSON body; undefined when it is invalid or too long. */
function readFields(request: HttpRequest): Promise<Fields | undefined> {
  return new Promise((resolve) => {
    collectBody(request, BODY_BYTES_MAX, (body) => resolve(parsed(body?.toString(), parseFields)))
  })
}

function parsed<Given, Result>(
  given: Given | undefined,
  parse: (given: Given) => Result,
): Result | undefined {
  if (given === undefined) return undefined
  try {
    return parse(given)
  } catch (error) {
    if (error instanceof JsonError) return undefined
    throw error
  }
}
