import { textOf } from '@etcd-ts/api'
import type { Calls, Limits } from './calls.ts'
import { text } from './codecs.ts'
import { revoke } from './lease.ts'
import { Maintenance } from './maintenance.ts'
import { Members } from './members.ts'
import { Roles } from './roles.ts'
import { rootKeyspace } from './keyspace.ts'
import { Store } from './store.ts'
import { Users } from './users.ts'

/** What a member knows of a lease. */
export interface TimeToLive {
  /** Seconds until it ends, if nobody renews it. */
  readonly left: number
  /** Seconds that each renewal gives it. */
  readonly granted: number
  /** Whole names of the keys that end with it. */
  readonly keys: readonly string[]
}

/** A client of an etcd cluster, however it reaches the members. */
export class EtcdBase extends Store {
  /** Adds, removes and lists members. */
  readonly members: Members
  /** Status, alarms, backups and what else looks after members. */
  readonly maintenance: Maintenance
  /** Users and their passwords. */
  readonly users: Users
  /** Roles, which say who may read and write what. */
  readonly roles: Roles
  readonly #calls: Calls

  /** @internal */
  constructor(calls: Calls) {
    super(calls, rootKeyspace(text))
    this.#calls = calls
    this.members = new Members(calls)
    this.maintenance = new Maintenance(calls)
    this.users = new Users(calls)
    this.roles = new Roles(calls)
  }

  /** What a member knows of a lease, ours or not; undefined when there is none. */
  async timeToLive(
    lease: { readonly id: bigint } | bigint,
    limits?: Limits,
  ): Promise<TimeToLive | undefined> {
    const request = { ID: typeof lease === 'bigint' ? lease : lease.id, keys: true }
    const { core } = this.#calls
    const response = await this.#calls.repeatable(limits, (options) =>
      core.lease.timeToLive(request, options),
    )
    if (response.TTL < 0n) return undefined
    return {
      left: Number(response.TTL),
      granted: Number(response.grantedTTL),
      keys: response.keys.map(textOf),
    }
  }

  /** Ends a lease, ours or not, and deletes its keys. */
  revoke(lease: { readonly id: bigint } | bigint, limits?: Limits): Promise<void> {
    return revoke(this.#calls, typeof lease === 'bigint' ? lease : lease.id, limits)
  }

  /** Turns authentication on or off. Before, the user `root` has to exist and have the role `root`. */
  async setAuthentication(on: boolean, limits?: Limits): Promise<void> {
    const { auth } = this.#calls.core
    await this.#calls.once<unknown>(limits, (options) =>
      on ? auth.authEnable(options) : auth.authDisable(options),
    )
  }

  /**
   * Forgets all history before a revision; what the keys are then stays. Reads and watches of what is forgotten fail with
   * `compacted`.
   *
   * @param options `physical`: the call ends when the space is free, too. Default: false
   */
  async compact(revision: number, options: Limits & { readonly physical?: boolean } = {}): Promise<void> {
    const request = { revision: BigInt(revision), physical: options.physical }
    await this.#calls.once(options, (limits) => this.#calls.core.kv.compact(request, limits))
  }

  /**
   * Gives back leases, locks and leaderships, for two seconds at most, and ends everything else: calls fail, loops over changes
   * end. Nothing keeps the process alive afterwards.
   */
  close(): Promise<void> {
    return this.#calls.close()
  }

  /** As `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
