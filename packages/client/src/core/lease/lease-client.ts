import { ApiError, etcdserverpb, etcdts } from '@etcd-ts/api'
import type { CallOptions, Caller } from '../caller.ts'
import type { KeepAliveOptions, KeptLease } from './kept-lease.ts'
import { Renewals } from './renewals.ts'
import { openShape } from '../../options/shape.ts'

const { LeaseService } = etcdserverpb

/** A single renewal retries transient errors for this long, so that an ordinary leader election does not fail it. */
const ONCE_RETRY_TIMEOUT_MS = 5_000

const KEEP_ALIVE = openShape<Pick<KeepAliveOptions, 'retryTimeoutMs'>>('the options of keepAlive', {
  retryTimeoutMs: 'any',
})

/** The Lease service. */
export class LeaseClient {
  readonly #caller: Caller
  /** Undefined while no lease is being kept alive. */
  #renewals: Renewals | undefined

  constructor(caller: Caller) {
    this.#caller = caller
  }

  /** Grants a lease. The request is retried, because a duplicate lease is harmless and expires. */
  grant(
    request: etcdserverpb.LeaseGrantRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.LeaseGrantResponse> {
    return this.#caller.call(LeaseService.LeaseGrant, request, 'repeatable', options)
  }

  /**
   * Revokes a lease and deletes its keys. After the response, no `KeptLease` of this client reports another renewal
   * of it.
   *
   * @throws ApiError `leaseNotFound` if the lease does not exist, including when a retry finds that the first attempt
   *   revoked it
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

  /**
   * Revokes those of up to 200 leases that have no keys, and no more than the given remaining TTL. It never deletes a key.
   *
   * @throws ApiError `notLeader` unless the endpoint is the leader; RpcError `Unimplemented` from etcd
   */
  async revokeEmpty(
    request: etcdts.RevokeEmptyRequestInit,
    options?: CallOptions,
  ): Promise<etcdts.RevokeEmptyResponse> {
    const response = await this.#caller.call(etcdts.LeasesService.RevokeEmpty, request, 'once', options)
    for (const id of response.revoked) this.#renewals?.onGone(id)
    return response
  }

  /**
   * Returns a lease's remaining TTL in seconds, or -1 if it does not exist. With `keys`, also returns the attached
   * keys.
   */
  timeToLive(
    request: etcdserverpb.LeaseTimeToLiveRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.LeaseTimeToLiveResponse> {
    return this.#caller.call(LeaseService.LeaseTimeToLive, request, 'repeatable', options)
  }

  /** Lists all leases, ordered by expiry. */
  list(options?: CallOptions): Promise<etcdserverpb.LeaseLeasesResponse> {
    return this.#caller.call(LeaseService.LeaseLeases, {}, 'repeatable', options)
  }

  /**
   * Renews a lease every third of its TTL until `stop` is called or the lease ends. All leases of a client share one
   * stream, which fails over when it breaks, stops responding, or its member loses the leader.
   */
  keepAlive(leaseId: bigint, options: KeepAliveOptions = {}): KeptLease {
    KEEP_ALIVE.check(options)
    this.#renewals ??= new Renewals(this.#caller, () => {
      this.#renewals = undefined
    })
    return this.#renewals.add(leaseId, options)
  }

  /**
   * Renews a lease once.
   *
   * @throws ApiError `leaseNotFound` if it does not exist, `contextCanceled` if `signal` aborts, `noLeader` after 5
   *   seconds without a leader, or any other error of `KeptLease.ended`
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
