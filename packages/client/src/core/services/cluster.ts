import { etcdserverpb, etcdts } from '@etcd-ts/api'
import type { CallOptions, Caller } from '../caller.ts'
import { checkPeerUrls } from './peer-urls.ts'

const { ClusterService } = etcdserverpb

/**
 * The Cluster service. Membership changes are not idempotent, so they are retried only if no member has processed
 * them.
 */
export class ClusterClient {
  readonly #caller: Caller

  constructor(caller: Caller) {
    this.#caller = caller
  }

  /** Lists all members. */
  memberList(
    request: etcdserverpb.MemberListRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.MemberListResponse> {
    return this.#caller.call(ClusterService.MemberList, request, 'repeatable', options)
  }

  /**
   * Adds a member to the cluster. Start its process afterwards.
   *
   * @param request with `isLearner`, the member joins as a non-voting learner
   * @throws Error if a peer URL is invalid
   */
  async memberAdd(
    request: etcdserverpb.MemberAddRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.MemberAddResponse> {
    checkPeerUrls(request.peerURLs ?? [])
    return this.#caller.call(ClusterService.MemberAdd, request, 'once', options)
  }

  /** Removes a member. Its process then exits. */
  memberRemove(
    request: etcdserverpb.MemberRemoveRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.MemberRemoveResponse> {
    return this.#caller.call(ClusterService.MemberRemove, request, 'once', options)
  }

  /**
   * Replaces a member's peer URLs.
   *
   * @throws Error if a peer URL is invalid
   */
  async memberUpdate(
    request: etcdserverpb.MemberUpdateRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.MemberUpdateResponse> {
    checkPeerUrls(request.peerURLs ?? [])
    return this.#caller.call(ClusterService.MemberUpdate, request, 'once', options)
  }

  /**
   * Records whether the member with this name may join by itself, with `--initial-cluster-state=auto`. It removes nobody.
   *
   * @throws RpcError `Unimplemented` from etcd
   */
  setWanted(request: etcdts.SetWantedRequestInit, options?: CallOptions): Promise<etcdts.SetWantedResponse> {
    return this.#caller.call(etcdts.MembershipService.SetWanted, request, 'once', options)
  }

  /** Promotes a learner to a voting member. */
  memberPromote(
    request: etcdserverpb.MemberPromoteRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.MemberPromoteResponse> {
    return this.#caller.call(ClusterService.MemberPromote, request, 'once', options)
  }
}
