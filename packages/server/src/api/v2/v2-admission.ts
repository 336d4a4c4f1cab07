import { type etcdserverpb, hexId } from '@etcd-ts/api'
import { type Member, holdsV2Data, isV2Call } from '@etcd-ts/data-dir'
import type { Clock } from '@etcd-ts/platform'
import type { Entry, Message } from '@etcd-ts/raft'
import { V2Code, V2Error } from '@etcd-ts/v2store'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { PeerReleases } from '../../consensus/membership/peer-releases.ts'
import type { ProposalReviewer } from '../../consensus/raft/driven-parts.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import { v2ProposalIn } from '../../consensus/raft/v2-entries.ts'

const WARNING_INTERVAL_MS = 10_000

export interface V2AdmissionParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'v2' | 'isVersionDecided' | 'member' | 'othersThan'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf' | 'withoutV2'>
  readonly proposer: Pick<Proposer, 'v2'>
  readonly config: Pick<ServerConfig, 'isV2Requested'>
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Keeps v2 calls out of the log of a cluster that has, or may have, a member of etcd 3.6 or later.
 *
 * A cluster can have v2 data or such members, and whichever comes first excludes the other. So a member that has not
 * been seen prevents only the first write. What this rule cannot foresee, such as a member that returns as etcd, is
 * caught by `V2Barrier`.
 */
export class V2Admission implements Pick<Proposer, 'v2'>, ProposalReviewer {
  readonly #parts: V2AdmissionParts
  #warnedMs = -Infinity

  constructor(parts: V2AdmissionParts) {
    this.#parts = parts
  }

  /** Like `Proposer.v2`. @throws V2Error `readOnly`, as a rejection; nothing was proposed */
  v2<Result>(request: etcdserverpb.RequestInit): Promise<Result> {
    const { cluster, proposer } = this.#parts
    const reason = this.#refusalOf(request)
    if (reason === undefined) return proposer.v2(request)
    return Promise.reject(new V2Error(V2Code.readOnly, reason, cluster.v2.index))
  }

  /** Removes refused calls from a peer's proposal. The protocol has no way to say so, and their clients time out. */
  intercept(message: Message): boolean {
    // Without this, the member would publish its name although it is sent no entries.
    if (this.#isKeptOut(message.from)) return true
    if (message.entries.some(this.#isRefused))
      message.entries = message.entries.filter((entry) => !this.#isRefused(entry))
    return message.entries.length === 0
  }

  readonly #isRefused = (entry: Entry): boolean => {
    const proposal = v2ProposalIn(entry)
    const reason = proposal && isV2Call(proposal) ? this.#refusalOf(proposal.request) : undefined
    if (reason === undefined) return false
    const { clock, logger } = this.#parts
    if (clock.monotonicMs() - this.#warnedMs >= WARNING_INTERVAL_MS) {
      this.#warnedMs = clock.monotonicMs()
      logger.warn('dropped a v2 request that another member forwarded', { reason })
    }
    return true
  }

  #refusalOf({ Method, Path }: etcdserverpb.RequestInit): string | undefined {
    const { memberId, cluster, peerReleases } = this.#parts
    const others = cluster.othersThan(memberId)
    for (const member of others) {
      const version = peerReleases.withoutV2(member.id)
      if (version === undefined || this.#isKeptOut(member.id)) continue
      return (
        `member ${titleOf(member)} runs etcd ${version}, which crashes on v2 requests; ` +
        'use the v3 API, or replace that member with etcd-ts'
      )
    }
    // The cluster's own records are not v2 data, and keep no member out.
    if (Path?.startsWith('/0/') === true) return undefined
    // A member without a name has yet to join, and would wait as it does if the write came before it was added.
    const unseen = others.find(({ id, name }) => name !== '' && peerReleases.releaseOf(id) === undefined)
    if (unseen === undefined || (Method !== 'PUT' && Method !== 'POST') || this.#expectsV2()) return undefined
    return (
      `member ${titleOf(unseen)} has not connected yet and may run etcd 3.6 or later, which cannot hold v2 data; ` +
      'start or remove it, or start the other members with --enable-v2'
    )
  }

  /** Whether members that have not been seen are assumed to have the v2 API. */
  #expectsV2(): boolean {
    const { cluster, config } = this.#parts
    return config.isV2Requested || holdsV2Data(cluster.v2) || !cluster.isVersionDecided
  }

  /** Whether a new member is waiting for the v2 data to be deleted. It must not prevent that, nor disturb v2 clients. */
  #isKeptOut(id: bigint): boolean {
    const { cluster, peerReleases } = this.#parts
    return (
      peerReleases.withoutV2(id) !== undefined && cluster.member(id)?.name === '' && holdsV2Data(cluster.v2)
    )
  }
}

function titleOf({ id, name, peerUrls }: Member): string {
  return `${hexId(id)} (${name === '' ? peerUrls.join(',') : name})`
}
