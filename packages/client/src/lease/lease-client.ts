import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { CallOptions, Caller } from '../caller.ts'
import type { KeepAliveOptions, KeptLease } from './kept-lease.ts'
import { Renewals } from './renewals.ts'

const { LeaseService } = etcdserverpb

/** An election takes less time. */
const ONCE_RETRY_TIMEOUT_MS = 5_000

/** Leases. */
export class LeaseClient {
  readonly #caller: Caller
  /** The leases on the current stream; undefined while no lease is kept alive. */
  #renewals: Renewals | undefined

  constructor(caller: Caller) {
    this.#caller = caller
  }

  /** Creates a lease. The call may be repeated, because a second lease would expire by itself. */
  grant(
    request: etcdserverpb.LeaseGrantRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.LeaseGrantResponse> {
    return this.#caller.call(LeaseService.LeaseGrant, request, 'repeatable', options)
  }

  /**
   * Ends a lease and deletes its keys. After the answer, no KeptLease of this client reports a success for it any
   * more.
   *
   * @throws ApiError `leaseNotFound` when there is none; also when a repetition of the call finds that the first one
   * has ended it
   */
  async revoke(
    request: etcdserverpb.LeaseRevokeRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.LeaseRevokeResponse> {
    try {
      const response = await this.#caller.call(LeaseService.LeaseRevoke, request, 'repeatable', options)
      this.#renewals?.onGone(request.ID ?? 0n)
      return response
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'leaseNotFound') {
        this.#renewals?.onGone(request.ID ?? 0n)
      }
      throw error
    }
  }

  /** The remaining time of a lease, with `TTL` -1 when there is none; with `keys`, also the keys that are attached to it. */
  timeToLive(
    request: etcdserverpb.LeaseTimeToLiveRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.LeaseTimeToLiveResponse> {
    return this.#caller.call(LeaseService.LeaseTimeToLive, request, 'repeatable', options)
  }

  /** All leases, beginning with the one that expires first. */
  list(options?: CallOptions): Promise<etcdserverpb.LeaseLeasesResponse> {
    return this.#caller.call(LeaseService.LeaseLeases, {}, 'repeatable', options)
  }

  /**
   * Keeps a lease alive: renews it whenever a third of its time to live has passed, until `stop` or the end of the
   * lease. All leases of a client share one stream, which moves to another member when it breaks or is silent, or
   * when its member has lost the leader.
   */
  keepAlive(leaseId: bigint, options: KeepAliveOptions = {}): KeptLease {
    this.#renewals ??= new Renewals(this.#caller, () => {
      this.#renewals = undefined
    })
    return this.#renewals.add(leaseId, options)
  }

  /**
   * Renews a lease once.
   *
   * @throws ApiError `leaseNotFound` when there is none, `contextCanceled` when `signal` aborts, `noLeader` when the
   * members have had none for 5 seconds; whatever else ends a KeptLease
   */
  keepAliveOnce(
    leaseId: bigint,
    { signal }: Pick<CallOptions, 'signal'> = {},
  ): Promise<etcdserverpb.LeaseKeepAliveResponse> {
    return new Promise((resolve, reject) => {
      const kept = this.keepAlive(leaseId, {
        retryTimeoutMs: ONCE_RETRY_TIMEOUT_MS,
        onRenewed: (response) => {
          kept.stop()
          resolve(response)
        },
      })
      const onAbort = (): void => {
        kept.stop()
        reject(new ApiError('contextCanceled', { cause: signal?.reason }))
      }
      void kept.ended.then((error) => {
        signal?.removeEventListener('abort', onAbort)
        if (error !== undefined) reject(error)
      })
      if (signal?.aborted === true) onAbort()
      else signal?.addEventListener('abort', onAbort)
    })
  }
}
