import { ApiError, hexId } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import {
  type Member,
  addedMemberId,
  holdsV2Data,
  memberJson,
  parseMembers,
  promotionJson,
} from '@etcd-ts/data-dir'
import type { Clock } from '@etcd-ts/platform'
import { type ConfChange, ConfChangeType } from '@etcd-ts/raft'
import { ConfigError, type ServerConfig, parseUrl } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { Tasks } from '../raft/tasks.ts'
import type { PeerTransport } from '../raft/transport.ts'
import { type Cluster, rejectionErrors } from './cluster.ts'
import { limitedLearnerJson } from './learner-limit.ts'
import { type PeerHttp, type PeerResponse, addressedTo } from './peer-http.ts'
import { type PeerReleases, includesEtcd } from './peer-releases.ts'
import { type Presence, type QuorumChange, type QuorumRisk, quorumRisk } from './quorum-risk.ts'
import { type SecretsConfig, isTlsUrl, peerProtectsSecrets } from './peer-secrets.ts'

export interface ReconfigurationParts {
  readonly memberId: bigint
  readonly authStore: Pick<AuthStore, 'isEnabled'>
  readonly cluster: Cluster
  readonly loop: Pick<
    RaftLoop,
    'leader' | 'isLeader' | 'committedIndex' | 'appliedIndex' | 'matchOf' | 'catchUp'
  >
  readonly proposer: Pick<Proposer, 'confChange'>
  readonly transport: Pick<PeerTransport, 'activeSinceMs'>
  readonly peerHttp: PeerHttp
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly tasks: Pick<Tasks, 'isStopped'>
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: Counters
  /** With the strict check, a change that would cause a loss of quorum is rejected. */
  readonly config: Pick<ServerConfig, 'strictReconfigCheck' | 'maxLearners'> & SecretsConfig
  readonly requestTimeoutMs: number
}

/** A peer counts as healthy once it has been connected for this long. */
const HEALTHY_AFTER_MS = 5000
/** A learner can be promoted once its match index is at least this fraction of the leader's. */
const READY_SHARE = 0.9
const APPLY_WAIT_MS = 1000
const APPLY_POLL_MS = 10
/** Delay before the leader's URLs are tried again. */
const FORWARD_PAUSE_MS = 50
const LEADER_POLL_MS = 100

/** The warning about a rejected change is assembled from these. Operators search for it, so it reads as in etcd. */
const riskTexts: Record<QuorumRisk, string> = {
  memberNotEnoughStarted: 'not enough healthy members',
  unhealthy: 'local member has not been connected to all peers, reconfigure breaks active quorum',
}
const subjectFields: Record<QuorumChange['kind'], string> = {
  add: 'requested-member-add',
  promote: 'requested-member-remove-id',
  remove: 'requested-member-remove',
}

export interface Addition {
  readonly member: Member
  readonly members: readonly Member[]
}

/** Adds, removes, updates and promotes members. Changes that would endanger the cluster are never proposed. */
export class Reconfiguration {
  readonly #parts: ReconfigurationParts
  /** The ids of the learners that this member has proposed and is waiting for. */
  readonly #proposedLearners = new Set<bigint>()

  constructor(parts: ReconfigurationParts) {
    this.#parts = parts
  }

  /**
   * @throws ApiError `memberBadUrls`, `memberNotEnoughStarted`, `unhealthy`, `tooManyLearners`, or an error from
   *   applying the change
   */
  async add(urls: readonly string[], isLearner: boolean): Promise<Addition> {
    const { clock, cluster, logger } = this.#parts
    const peerUrls = checkedUrls(urls)
    const id = addedMemberId(peerUrls, Math.floor(clock.wallMs() / 1000))
    const member: Member = { id, peerUrls, isLearner, name: '', clientUrls: [] }
    const check = (): void => this.#protectQuorum({ kind: 'add', isLearner }, memberJson(member))
    check()
    const members = await (isLearner
      ? this.#addLearner(member)
      : this.#propose(
          {
            type: ConfChangeType.ConfChangeAddNode,
            nodeId: id,
            context: Buffer.from(memberJson(member)),
          },
          check,
        ))
    this.#logApplied('add', id)
    if (holdsV2Data(cluster.v2)) {
      logger.warn('the cluster has v2 data, so the new member must not run etcd 3.6 or later', {
        'added-peer-id': hexId(id),
      })
    }
    return { member, members }
  }

  /** See `learner-limit.ts` for who enforces the limit. */
  async #addLearner(learner: Member): Promise<readonly Member[]> {
    const { cluster, config, loop, peerReleases } = this.#parts
    const propose = (context: string): Promise<readonly Member[]> =>
      this.#propose({
        type: ConfChangeType.ConfChangeAddLearnerNode,
        nodeId: learner.id,
        context: Buffer.from(context),
      })
    await loop.catchUp()
    const hasEtcd = includesEtcd(cluster.members(), peerReleases)
    if (hasEtcd) return propose(memberJson(learner))
    if (cluster.learnerCount() + this.#proposedLearners.size >= config.maxLearners) {
      // As in etcd, a conflict with an existing member is reported in preference to the limit.
      const rejected = cluster.validate({ kind: 'add', member: learner })
      throw new ApiError(rejected === undefined ? 'tooManyLearners' : rejectionErrors[rejected])
    }
    this.#proposedLearners.add(learner.id)
    try {
      return await propose(limitedLearnerJson(learner, config.maxLearners))
    } finally {
      this.#proposedLearners.delete(learner.id)
    }
  }

  /** @throws ApiError `memberNotEnoughStarted`, `unhealthy`, or an error from applying the change */
  async remove(id: bigint): Promise<readonly Member[]> {
    const check = (): void => {
      if (this.#parts.cluster.member(id)?.isLearner === true) return
      this.#protectQuorum({ kind: 'remove', target: { id, connection: this.#connectionTo(id) } }, hexId(id))
    }
    check()
    const members = await this.#propose(
      {
        type: ConfChangeType.ConfChangeRemoveNode,
        nodeId: id,
        context: undefined,
      },
      check,
    )
    this.#logApplied('remove', id)
    return members
  }

  /** Replaces a member's peer URLs. @throws ApiError `memberBadUrls`, or an error from applying the change */
  async update(id: bigint, peerUrls: readonly string[]): Promise<readonly Member[]> {
    // etcd peers would stop on applying an invalid URL. A single-member cluster has no peers.
    const { cluster } = this.#parts
    if (cluster.members().length > 1) checkedUrls(peerUrls)
    // Older members copy the flag from this message, and would otherwise list a learner as a voter.
    const isLearner = cluster.member(id)?.isLearner ?? false
    const member: Member = { id, peerUrls, isLearner, name: '', clientUrls: [] }
    const members = await this.#propose({
      type: ConfChangeType.ConfChangeUpdateNode,
      nodeId: id,
      context: Buffer.from(memberJson(member)),
    })
    this.#logApplied('update', id)
    return members
  }

  /**
   * Promotes a learner to a voter. Only the leader knows the learner's progress, so other members forward the
   * request.
   *
   * @param token the client's auth token, which an etcd leader requires. It is forwarded only where `peerProtectsSecrets`.
   * @throws ApiError `memberNotFound`, `memberNotLearner`, `learnerNotReady`, `memberNotEnoughStarted`,
   *   `timeoutWaitAppliedIndex`, `timeout`; `notLeader` if the client must send the request to the leader itself
   */
  async promote(id: bigint, token?: string): Promise<readonly Member[]> {
    const { metrics } = this.#parts
    try {
      await this.#waitApplied()
      if (this.#parts.loop.isLeader) {
        const members = await this.#promote(id)
        metrics.server.learnerPromoteSuccesses++
        return members
      }
    } catch (error) {
      metrics.server.learnerPromoteFailures.add(1, internalText(error))
      throw error
    }
    return this.#forwardPromotion(id, token)
  }

  async #promote(id: bigint): Promise<readonly Member[]> {
    const { memberId, loop } = this.#parts
    const match = loop.matchOf(id)
    if (match === undefined) throw new ApiError('memberNotFound')
    if (match < (loop.matchOf(memberId) ?? 0) * READY_SHARE) throw new ApiError('learnerNotReady')
    this.#protectQuorum({ kind: 'promote' }, hexId(id))
    const members = await this.#propose({
      type: ConfChangeType.ConfChangeAddNode,
      nodeId: id,
      context: Buffer.from(promotionJson(id)),
    })
    this.#logApplied('promote', id)
    return members
  }

  /** Forwards the request to the leader, trying its URLs in order, until it responds or the request times out. */
  async #forwardPromotion(id: bigint, token: string | undefined): Promise<readonly Member[]> {
    const { authStore, clock, cluster, config, loop, memberId, peerHttp, requestTimeoutMs, tasks } =
      this.#parts
    const common = {
      'X-Server-From': hexId(memberId),
      'X-Etcd-Cluster-ID': hexId(cluster.id),
    }
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs
    const leftMs = (): number => deadlineMs - clock.monotonicMs()
    while (leftMs() > 0) {
      if (tasks.isStopped) throw new ApiError('stopped')
      const { peerUrls = [], clientUrls } = cluster.member(loop.leader) ?? {}
      // A follower at the leader's address would forward the request again, without end.
      const addressed = { ...common, ...addressedTo(loop.leader) }
      for (const peerUrl of peerUrls) {
        if (leftMs() <= 0) break
        const sendsToken = token !== undefined && peerProtectsSecrets(config, isTlsUrl(peerUrl), clientUrls)
        const headers = { ...addressed, ...(sendsToken && { Authorization: token }) }
        try {
          const url = `${peerUrl}/members/promote/${id}`
          const response = await peerHttp.request({ url, method: 'POST', headers, timeoutMs: leftMs() })
          // An etcd leader requires a user's token, and before 3.5.28 ignores the forwarded one. An etcd-ts leader
          // trusts the forwarding member, which has already checked the user.
          if (response.status === 500 && authStore.isEnabled) throw new ApiError('notLeader')
          return promotionOf(response)
        } catch (error) {
          if (error instanceof ApiError && isFinal(error)) throw error
        }
      }
      await clock.sleep(peerUrls.length === 0 ? LEADER_POLL_MS : FORWARD_PAUSE_MS)
    }
    throw new ApiError('timeout')
  }

  /**
   * Waits until the current commit index has been applied, so that the checks see every committed membership change.
   */
  async #waitApplied(): Promise<void> {
    const { clock, loop } = this.#parts
    const index = loop.committedIndex
    const deadlineMs = clock.monotonicMs() + APPLY_WAIT_MS
    while (loop.appliedIndex < index) {
      if (clock.monotonicMs() >= deadlineMs) throw new ApiError('timeoutWaitAppliedIndex')
      await clock.sleep(APPLY_POLL_MS)
    }
  }

  /** @param subject identifies the affected member in the log @throws ApiError if `change` would cost the quorum */
  #protectQuorum(change: QuorumChange, subject: string): void {
    const { memberId, cluster, config, logger } = this.#parts
    const voters = cluster
      .voters()
      .map(({ id, name }) => ({ id, hasStarted: name !== '', connection: this.#connectionTo(id) }))
    // The last voter is protected even without the strict check: etcd panics on applying its removal.
    const leavesNoVoter = change.kind === 'remove' && voters.every(({ id }) => id === change.target.id)
    const risk = config.strictReconfigCheck || leavesNoVoter ? quorumRisk(voters, change) : undefined
    if (risk === undefined) return
    const error = new ApiError(risk)
    logger.warn(`rejecting member ${change.kind} request; ${riskTexts[risk]}`, {
      'local-member-id': hexId(memberId),
      [subjectFields[change.kind]]: subject,
      error: error.message,
    })
    throw error
  }

  #connectionTo(id: bigint): Presence['connection'] {
    const { memberId, clock, transport } = this.#parts
    if (id === memberId) return 'stable'
    const sinceMs = transport.activeSinceMs(id)
    if (sinceMs === undefined) return 'none'
    return clock.monotonicMs() - sinceMs >= HEALTHY_AFTER_MS ? 'stable' : 'new'
  }

  /**
   * @param check repeated when the change's turn comes: changes that are each safe can together cost the quorum
   * @returns the membership after the change has been applied locally
   */
  #propose(change: Omit<ConfChange, 'id'>, check?: () => void): Promise<readonly Member[]> {
    return this.#parts.proposer.confChange(change, check)
  }

  #logApplied(change: string, id: bigint): void {
    this.#parts.logger.info('applied a configuration change through raft', {
      'local-member-id': hexId(this.#parts.memberId),
      'raft-conf-change': change,
      'raft-conf-change-node-id': hexId(id),
    })
  }
}

function checkedUrls(urls: readonly string[]): string[] {
  if (urls.length === 0) throw new ApiError('memberBadUrls')
  try {
    return urls.map((url) => parseUrl(url).text).sort()
  } catch (cause) {
    if (cause instanceof ConfigError) throw new ApiError('memberBadUrls', { cause })
    throw cause
  }
}

const preconditions = [new ApiError('learnerNotReady'), new ApiError('memberNotLearner')]

function isFinal(error: ApiError): boolean {
  return ['memberNotFound', 'memberNotLearner', 'learnerNotReady', 'notLeader'].includes(error.reason)
}

/** Parses the leader's response to a promotion. @throws ApiError for a known rejection; Error for any other failure */
function promotionOf({ status, body }: PeerResponse): readonly Member[] {
  const text = body.toString('utf8')
  if (status === 200) return parseMembers(text)
  if (status === 404) throw new ApiError('memberNotFound')
  if (status === 412) {
    const known = preconditions.find((error) => text.includes(internalText(error)))
    if (known !== undefined) throw new ApiError(known.reason)
  }
  throw new Error(`unexpected status ${status} from the leader for a promotion: ${text}`)
}

/** etcd's internal error texts, which peers exchange. They differ from the texts that clients receive. */
const membershipTexts = {
  memberNotFound: 'membership: ID not found',
  memberNotLearner: 'membership: can only promote a learner member',
  memberExist: 'membership: ID exists',
  peerUrlExist: 'membership: peerURL exists',
  tooManyLearners: 'membership: too many learner members in cluster',
} as const

/** The text of `error` in a response to a peer. */
export function internalText(error: unknown): string {
  if (error instanceof ApiError && Object.hasOwn(membershipTexts, error.reason))
    return membershipTexts[error.reason as keyof typeof membershipTexts]
  return error instanceof Error ? error.message : String(error)
}
