import { checkArgument, checkLimits } from '../../options/shape.ts'
import type { Calls, Limits } from '../calls.ts'

/** User management. Users get their permissions from roles, which are enforced while authentication is enabled. */
export class Users {
  readonly #calls: Calls

  constructor(calls: Calls) {
    this.#calls = calls
  }

  /** Lists the names of all users. */
  async list(limits?: Limits): Promise<string[]> {
    checkLimits('users.list', limits)
    const { auth } = this.#calls.core
    return (await this.#calls.repeatable(limits, (options) => auth.userList(options))).users
  }

  /**
   * Adds a user without roles.
   *
   * @param password if omitted, the user can authenticate only with a client certificate whose Common Name is `name`
   * @throws EtcdError `userAlreadyExist`
   */
  async add(name: string, password?: string, limits?: Limits): Promise<void> {
    if (password !== undefined) checkArgument('the password', 'string', password)
    checkLimits('users.add', limits)
    const request = { name, password, options: { noPassword: password === undefined } }
    await this.#calls.once(limits, (options) => this.#calls.core.auth.userAdd(request, options))
  }

  /**
   * Deletes a user.
   *
   * @throws EtcdError `userNotFound`
   */
  async remove(name: string, limits?: Limits): Promise<void> {
    checkLimits('users.remove', limits)
    await this.#calls.once(limits, (options) => this.#calls.core.auth.userDelete({ name }, options))
  }

  /**
   * Changes a user's password.
   *
   * @throws EtcdError `userNotFound`
   */
  async setPassword(name: string, password: string, limits?: Limits): Promise<void> {
    checkArgument('the password', 'string', password)
    checkLimits('users.setPassword', limits)
    const request = { name, password }
    await this.#calls.once(limits, (options) => this.#calls.core.auth.userChangePassword(request, options))
  }

  /**
   * Lists the names of a user's roles.
   *
   * @throws EtcdError `userNotFound`
   */
  async roles(name: string, limits?: Limits): Promise<string[]> {
    checkLimits('users.roles', limits)
    const { auth } = this.#calls.core
    return (await this.#calls.repeatable(limits, (options) => auth.userGet({ name }, options))).roles
  }

  /**
   * Grants a role to a user.
   *
   * @throws EtcdError `userNotFound` or `roleNotFound`
   */
  async grant(name: string, role: string, limits?: Limits): Promise<void> {
    checkLimits('users.grant', limits)
    const request = { user: name, role }
    await this.#calls.once(limits, (options) => this.#calls.core.auth.userGrantRole(request, options))
  }

  /**
   * Revokes a role from a user.
   *
   * @throws EtcdError `userNotFound` or `roleNotGranted`
   */
  async revoke(name: string, role: string, limits?: Limits): Promise<void> {
    checkLimits('users.revoke', limits)
    const request = { name, role }
    await this.#calls.once(limits, (options) => this.#calls.core.auth.userRevokeRole(request, options))
  }
}
