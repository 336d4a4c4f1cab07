import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { AuthStore, Requester } from '@etcd-ts/auth'
import { statusText } from '@etcd-ts/client'
import { InternalStatus, type Status, type StreamCall } from '@etcd-ts/grpc'
import type { KeyRange, Watcher } from '@etcd-ts/mvcc'
import type { Audit } from '../../state-machine/audit/audit.ts'
import { auditedRequest } from '../../state-machine/audit/audited-request.ts'
import { type Requesters, tokenOf } from '../../state-machine/auth/requesters.ts'
import { digestOf } from '../../state-machine/auth/token-file.ts'
import type { ReviewedWatch, WatchReviews } from '../../state-machine/auth/watch-reviews.ts'
import { statusOf } from './respond.ts'
import { SHARING_METADATA } from './watch-denial.ts'

export interface WatchAccessParts {
  readonly authStore: Pick<
    AuthStore,
    'checkRead' | 'mayRead' | 'revision' | 'isEnabled' | 'findUser' | 'findRole'
  >
  readonly requesters: Pick<Requesters, 'of' | 'resolveToken'>
  readonly watchReviews: WatchReviews
  readonly audit?: Audit | undefined
}

/** The stream whose permissions are checked. */
export interface GuardedStream<StreamWatcher> {
  watchers(): Iterable<StreamWatcher>
  deny(watchers: readonly StreamWatcher[], cancelReason: string): void
  /** `isInDoubt` has become false. */
  release(): void
  fail(error: unknown): void
}

/** The permissions of one watch stream: at the creation of each watcher, and after each change of users and roles. */
export class WatchAccess<StreamWatcher extends Watcher> implements ReviewedWatch {
  readonly #call: StreamCall
  readonly #parts: WatchAccessParts
  readonly #stream: GuardedStream<StreamWatcher>
  /** The user as last authenticated. The token may expire, but another password hash ends the user's watchers. */
  #user: { readonly name: string; readonly password: Uint8Array } | undefined
  #reviewedState: number
  /** The user's record and roles that permitted all watchers. The auth store replaces a record to change it. */
  #records: readonly unknown[] = []
  #isInDoubt = false

  constructor(call: StreamCall, parts: WatchAccessParts, stream: GuardedStream<StreamWatcher>) {
    this.#call = call
    this.#parts = parts
    this.#stream = stream
    this.#reviewedState = stateOf(parts.authStore)
    parts.watchReviews.add(this)
    if (call.metadata.get(SHARING_METADATA) !== undefined) this.#offerSharing()
  }

  close(): void {
    this.#parts.watchReviews.delete(this)
  }

  /** Returns etcd's cancel reason if the client may not create a watcher of the range. */
  denialOfNew(range: KeyRange): string | undefined {
    this.review()
    const { authStore } = this.#parts
    const status = failureOf(() => authStore.checkRead(this.#authenticate(), range.key, range.rangeEnd))
    return status && this.#reported(status, range)
  }

  /** Whether a watcher may have lost its permission. No events are sent until that is decided. */
  get isInDoubt(): boolean {
    this.review()
    return this.#isInDoubt
  }

  review(): void {
    const state = stateOf(this.#parts.authStore)
    if (state === this.#reviewedState) return
    this.#reviewedState = state
    try {
      if (this.#isUserUnchanged()) return
      if (this.#denial() === undefined) return this.#confirm()
      this.#records = []
      if (!this.#isInDoubt) this.#parts.watchReviews.doubt(this)
      this.#isInDoubt = true
    } catch (error) {
      this.#isInDoubt = true
      this.#stream.fail(error)
    }
  }

  decide(): void {
    this.#decide().catch((error: unknown) => this.#stream.fail(error))
  }

  async #decide(): Promise<void> {
    await this.#parts.requesters.resolveToken(this.#call)
    if (this.#call.ended || !this.isInDoubt) return
    const denial = this.#denial()
    if (denial !== undefined) {
      const { watchers, status } = denial
      this.#stream.deny(watchers, this.#reported(status, watchers[0]!.group!.range))
    }
    this.#confirm()
  }

  /** All watchers are permitted now. */
  #confirm(): void {
    this.#records = this.#currentRecords()
    if (!this.#isInDoubt) return
    this.#isInDoubt = false
    this.#stream.release()
  }

  /** Most changes concern other users, and must not cost time for each watcher. */
  #isUserUnchanged(): boolean {
    const records = this.#currentRecords()
    return records.length > 0 && records.every((record, i) => record === this.#records[i])
  }

  #currentRecords(): unknown[] {
    const { authStore } = this.#parts
    const user = this.#user && authStore.isEnabled ? authStore.findUser(this.#user.name) : undefined
    return user === undefined ? [] : [user, ...user.roles.map((role) => authStore.findRole(role))]
  }

  /** The watchers that the current permissions deny, if any. */
  #denial(): { watchers: StreamWatcher[]; status: Status } | undefined {
    const { authStore } = this.#parts
    let watchers = [...this.#stream.watchers()]
    const rejection = failureOf(() => {
      const requester = this.#currentRequester()
      watchers = watchers.filter(({ group }) => {
        const { key, rangeEnd } = group!.range
        return !authStore.mayRead(requester, key, rangeEnd)
      })
    })
    if (watchers.length === 0) return undefined
    return { watchers, status: rejection ?? statusOf(new ApiError('permissionDenied')) }
  }

  /** At the current auth revision, because any change outdates a JWT. @throws ApiError */
  #currentRequester(): Requester | undefined {
    const { authStore } = this.#parts
    const known = authStore.isEnabled ? this.#user : undefined
    const password = known && authStore.findUser(known.name)?.password
    const isKnown = known && password && Buffer.compare(password, known.password) === 0
    const user = isKnown ? known.name : this.#authenticate()?.user
    return user === undefined ? undefined : { user, authRevision: authStore.revision }
  }

  /** @throws ApiError */
  #authenticate(): Requester | undefined {
    const { authStore, requesters } = this.#parts
    const requester = requesters.of(this.#call)
    const password = requester && authStore.findUser(requester.user)?.password
    if (requester && password) this.#user = { name: requester.user, password }
    return requester
  }

  #offerSharing(): void {
    if (tokenOf(this.#call) === undefined) return
    // A rejected token is reported when a watcher is created.
    failureOf(() => {
      const requester = this.#authenticate()
      // A JWT from a member that is ahead may have been issued for a password that this one does not have yet.
      if (!requester || !this.#user || requester.authRevision > this.#parts.authStore.revision) return
      const { name, password } = this.#user
      this.#call.setHeader(SHARING_METADATA, `${digestOf(name)} ${digestOf(password)}`)
    })
  }

  /** Writes a denial to the audit log, and returns its cancel reason. */
  #reported({ code, message }: Status, range: KeyRange): string {
    const request = auditedRequest(etcdserverpb.WatchCreateRequest, range)
    this.#parts.audit?.writeCall(this.#call, { method: 'Watch', request, result: message })
    return statusText(code, message)
  }
}

/** Changes whenever the result of a permission check may. Enabling authentication does not change the auth revision. */
function stateOf({ revision, isEnabled }: WatchAccessParts['authStore']): number {
  return isEnabled ? revision : -1
}

/** The status with which `check` fails, if any. An unexpected exception is not caught. */
function failureOf(check: () => unknown): Status | undefined {
  try {
    check()
    return undefined
  } catch (error) {
    const status = statusOf(error)
    if (status instanceof InternalStatus) throw error
    return status
  }
}
