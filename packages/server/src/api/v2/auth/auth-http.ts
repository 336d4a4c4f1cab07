import { JsonError, formatJson, hexId } from '@etcd-ts/api'
import { V2Code, V2Error } from '@etcd-ts/v2store'
import type { HttpRequest, HttpResponse } from '../../http/messages.ts'
import { rejectsMethod } from '../../http/responses.ts'
import { collectBody } from '../../http/whole-body.ts'
import { failing } from '../failures.ts'
import { writeListing } from '../listing.ts'
import type { V2Parts } from '../v2-parts.ts'
import { sendJson, sendMessage, whenResolved } from '../responses.ts'
import { V2AuthError } from './auth-error.ts'
import type { V2AuthGuard } from './auth-guard.ts'
import { type Fields, parseFields } from './auth-json.ts'
import type { V2AuthStore } from './auth-store.ts'
import { type Role, isEmpty, parseRole, roleJson } from './role.ts'
import { type User, parseUserRequest, userJson } from './user.ts'

const PREFIX = '/v2/auth/'
const BODY_BYTES_MAX = 1024 * 1024

export class V2AuthHttp {
  readonly #store: V2AuthStore
  readonly #guard: V2AuthGuard
  readonly #parts: V2Parts
  readonly #clusterId: string

  constructor(store: V2AuthStore, guard: V2AuthGuard, parts: V2Parts) {
    this.#parts = parts
    this.#store = store
    this.#guard = guard
    this.#clusterId = hexId(parts.cluster.id)
  }

  /** @returns false for any other path */
  handle(request: HttpRequest, response: HttpResponse, path: string): boolean {
    if (!path.startsWith(PREFIX)) return false
    const [resource = '', ...names] = path.slice(PREFIX.length).replace(/\/$/, '').split('/')
    if (path === `${PREFIX}enable`) {
      const respond = (): Promise<void> => this.#enable(request, response)
      // Reading the authentication status needs no credentials.
      this.#serve(request, response, ['GET', 'PUT', 'DELETE'], respond, request.method === 'GET')
    } else if (resource !== 'users' && resource !== 'roles') {
      return false
    } else if (names.length > 1) {
      sendMessage(response, 400, 'Invalid path')
    } else if (names[0] === undefined) {
      const list =
        resource === 'users'
          ? () => this.#list(response, this.#usersJson())
          : () => this.#list(response, this.#rolesJson('{', this.#store.roleNames()))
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

  /** Checks the method and the permission, runs `respond`, and converts its errors to responses. */
  #serve(
    request: HttpRequest,
    response: HttpResponse,
    methods: readonly string[],
    respond: () => void | Promise<void>,
    isPublic = false,
  ): void {
    if (rejectsMethod(request, response, methods)) return
    const fail = failing(this.#parts.barrier, response, sendFailure)
    whenResolved(
      isPublic || this.#guard.isRoot(request),
      (isAllowed) => {
        if (!isAllowed) {
          sendMessage(response, 401, 'Insufficient credentials')
          return
        }
        response.setHeader('X-Etcd-Cluster-Id', this.#clusterId)
        try {
          respond()?.catch(fail)
        } catch (error) {
          fail(error)
        }
      },
      fail,
    )
  }

  async #enable(request: HttpRequest, response: HttpResponse): Promise<void> {
    if (request.method === 'GET') {
      sendJson(response, 200, `{"enabled":${this.#store.isEnabled}}\n`)
      return
    }
    await (request.method === 'PUT' ? this.#store.enable() : this.#store.disable())
    sendJson(response, 200, '')
  }

  /** A user is listed with the content of each role, so a listing can be far larger than the store. */
  #list(response: HttpResponse, json: Iterator<string>): void {
    response.setHeader('Content-Type', 'application/json')
    writeListing(this.#parts, response, { text: '', rest: json })
  }

  // ---- users

  *#usersJson(): Generator<string> {
    let count = 0
    for (const name of this.#store.userNames()) {
      const user = this.#store.user(name)
      if (user === undefined) continue // deleted since the listing began
      yield count++ === 0 ? '{"users":[' : ','
      yield* this.#userWithRolesJson(user)
    }
    yield count === 0 ? '{"users":null}' : ']}'
  }

  *#userWithRolesJson({ name, roles }: User): Generator<string> {
    yield `{"user":${formatJson(name)}`
    yield* this.#rolesJson(',', roles ?? [])
  }

  async #user(request: HttpRequest, response: HttpResponse, name: string): Promise<void> {
    switch (request.method) {
      case 'GET': {
        const user = this.#existingUser(name)
        const existing = new Set(this.#store.roleNames())
        const missing = user.roles?.find((role) => !existing.has(role))
        if (missing !== undefined) throw missingRole(missing)
        this.#list(response, this.#userWithRolesJson(user))
        return
      }
      case 'PUT':
        await this.#putUser(await readFields(request), response, name)
        return
      default:
        await this.#store.deleteUser(name)
        sendJson(response, 200, '')
    }
  }

  async #putUser(fields: Fields | undefined, response: HttpResponse, name: string): Promise<void> {
    const body = parsed(fields, parseUserRequest)
    if (body === undefined) {
      sendMessage(response, 400, 'Invalid JSON in request body.')
    } else if (body.name !== name) {
      sendMessage(response, 400, 'User JSON name does not match the name in the URL')
    } else if (body.grant.length === 0 && body.revoke.length === 0) {
      const { user, isNew } =
        body.roles.length > 0
          ? { user: await this.#store.createUser(body), isNew: false }
          : await this.#store.createOrUpdateUser(body)
      // etcd responds with 201 only for a user created without roles.
      sendJson(response, isNew ? 201 : 200, `${userJson(user)}\n`)
    } else if (body.roles.length > 0) {
      sendMessage(response, 400, 'User JSON contains both roles and grant/revoke')
    } else {
      sendJson(response, 200, `${userJson(await this.#store.updateUser(body))}\n`)
    }
  }

  #existingUser(name: string): User {
    const user = this.#store.user(name)
    if (user === undefined) throw new V2AuthError(404, `User ${name} does not exist.`)
    return user
  }

  // ---- roles

  /** Ends an object with the roles that exist. @param before precedes their field, which is omitted if there are none */
  *#rolesJson(before: string, names: readonly string[]): Generator<string> {
    let count = 0
    for (const name of names) {
      const role = this.#store.role(name)
      yield role === undefined ? '' : (count++ === 0 ? `${before}"roles":[` : ',') + roleJson(role)
    }
    yield count === 0 ? '}' : ']}'
  }

  async #role(request: HttpRequest, response: HttpResponse, name: string): Promise<void> {
    switch (request.method) {
      case 'GET':
        sendJson(response, 200, `${roleJson(this.#existingRole(name))}\n`)
        return
      case 'PUT':
        await this.#putRole(await readFields(request), response, name)
        return
      default:
        await this.#store.deleteRole(name)
        sendJson(response, 200, '')
    }
  }

  async #putRole(fields: Fields | undefined, response: HttpResponse, name: string): Promise<void> {
    const body = parsed(fields, parseRole)
    if (body === undefined) {
      sendMessage(response, 400, 'Invalid JSON in request body.')
    } else if (body.name !== name) {
      sendMessage(response, 400, 'Role JSON name does not match the name in the URL')
    } else if (isEmpty(body.grant) && isEmpty(body.revoke)) {
      await this.#store.createRole(body)
      sendJson(response, 201, `${roleJson(body)}\n`)
    } else if (!isEmpty(body.permissions)) {
      sendMessage(response, 400, 'Role JSON contains both permissions and grant/revoke')
    } else {
      sendJson(response, 200, `${roleJson(await this.#store.updateRole(body))}\n`)
    }
  }

  #existingRole(name: string): Role {
    const role = this.#store.role(name)
    if (role === undefined) throw missingRole(name)
    return role
  }
}

function sendFailure(response: HttpResponse, error: unknown): void {
  if (error instanceof V2AuthError) sendMessage(response, error.status, error.message)
  else if (error instanceof V2Error && (error.code === V2Code.storeFull || error.code === V2Code.readOnly))
    sendMessage(response, 400, `${error.message}: ${error.cause}`)
  else sendMessage(response, 500, 'Internal Server Error')
}

function missingRole(name: string): V2AuthError {
  return new V2AuthError(404, `Role ${name} does not exist.`)
}

/** The fields of a JSON body; undefined if it is invalid or too large. */
async function readFields(request: HttpRequest): Promise<Fields | undefined> {
  const body = await new Promise<Buffer | undefined>((resolve) =>
    collectBody(request, BODY_BYTES_MAX, resolve),
  )
  return parsed(body?.toString(), parseFields)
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
