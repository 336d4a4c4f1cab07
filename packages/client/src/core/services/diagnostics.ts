import { etcdserverpb, etcdts } from '@etcd-ts/api'
import type { CallOptions, Caller } from '../caller.ts'
import type { CallerAt } from './maintenance.ts'

const { DiagnosticsService } = etcdts

/**
 * The Diagnostics service, which only etcd-ts has: with etcd, every method fails with the code `Unimplemented`.
 * Methods that address a single member take its endpoint.
 */
export class DiagnosticsClient {
  readonly #caller: Caller
  readonly #at: CallerAt

  constructor(caller: Caller, at: CallerAt) {
    this.#caller = caller
    this.#at = at
  }

  /** Returns the space that keys use, by prefix. It covers only the keys that the user may read. */
  usage(request: etcdts.UsageRequestInit, options?: CallOptions): Promise<etcdts.UsageResponse> {
    return this.#caller.call(DiagnosticsService.Usage, request, 'repeatable', options)
  }

  /**
   * Returns a member's recent load, and the clients and keys that cause it. Requires the root role.
   *
   * @param options `leases` are the IDs of the leases whose holders to report
   */
  activity(
    endpoint: string,
    { leases = [], ...options }: CallOptions & { readonly leases?: readonly bigint[] } = {},
  ): Promise<etcdts.ActivityResponse> {
    return this.#at(endpoint).call(DiagnosticsService.Activity, { leases }, 'repeatable', options)
  }

  /** Returns a member's time series of the last hour. */
  history(endpoint: string, options?: CallOptions): Promise<etcdts.HistoryResponse> {
    return this.#at(endpoint).call(DiagnosticsService.History, {}, 'repeatable', options)
  }

  /** @internal The member list as one endpoint knows it. */
  members(endpoint: string, options?: CallOptions): Promise<etcdserverpb.MemberListResponse> {
    return this.#at(endpoint).call(etcdserverpb.ClusterService.MemberList, {}, 'repeatable', options)
  }

  /** Returns the facts from which a member's problems are derived. */
  report(endpoint: string, options?: CallOptions): Promise<etcdts.ReportResponse> {
    return this.#at(endpoint).call(DiagnosticsService.Report, {}, 'repeatable', options)
  }
}
