import { ApiError, type ErrorReason, hexId } from '@etcd-ts/api'
import { type Member, addedMemberId, memberJson, parseMembers, promotionJson } from '@etcd-ts/data-dir'
import type { AuthStore } from '@etcd-ts/auth'
import type { Clock } from '@etcd-ts/platform'
import { type ConfChange, ConfChangeType } from '@etcd-ts/raft'
import { ConfigError, type ServerConfig, parseUrl } from '../config/index.ts'
import type { Logger } from '../log/index.ts'
import type { Counters } from '../metrics/index.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { PeerTransport } from '../raft/transport.ts'
import type { PeerHttp, PeerResponse } from './peer-http.ts'
import type { Cluster } from './cluster.ts'
import { internalText } from './refusals.ts'

export interface ReconfigurationParts {
  readonly memberId: bigint
  readonly authStore: Pick<AuthStore, 'isEnabled'>
  readonly cluster: Cluster
  readonly loop: Pick<RaftLoop, 'leader' | 'isLeader' | 'committedIndex' | 'appliedIndex' | 'matchOf'>
  readonly proposer: Pick<Proposer, 'confChange'>
  readonly transport: Pick<PeerTransport, 'activeSinceMs'>
  readonly peerHttp: PeerHttp
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: Counters
  /** With the strict check a change that would cost the cluster its quorum is refused. */
  readonly config: Pick<ServerConfig, 'strictReconfigCheck'>
  readonly requestTimeoutMs: number
}

/** A member counts as healthy after it has been reachable for this long. */
const HEALTHY_AFTER_MS = 5000
/** The share of the leader's log that a learner must have to be promoted. */
const READY_SHARE = 0.9
const APPLY_WAIT_MS = 1000
const APPLY_POLL_MS = 10
/** The pause between two rounds over the leader's URLs. */
const FORWARD_PAUSE_MS = 50
const LEADER_POLL_MS = 100

/** The added member, and all members after the change. */
export interface Addition {
  readonly member: Member
  readonly members: readonly Member[]
}

/** Changes the membership for operators. A change that would harm the cluster is refused before it is proposed. */
export class Reconfiguration {
  readonly #parts: ReconfigurationParts

  constructor(parts: ReconfigurationParts) {
    this.#parts = parts
  }

  /** @throws ApiError `memberBadUrls`, `memberNotEnoughStarted`, `unhealthy`, and what applying the change refuses */
  async add(urls: readonly string[], isLearner: boolean): Promise<Addition> {
    const { clock } = this.#parts
    const peerUrls = checkedUrls(urls)
    const id = addedMemberId(peerUrls, Math.floor(clock.wallMs() / 1000))
    const member: Member = { id, peerUrls, isLearner, name: '', clientUrls: [] }
    this.#refuseAddition(member)
    const members = await this.#propose({
      type: isLearner ? ConfChangeType.ConfChangeAddLearnerNode : ConfChangeType.ConfChangeAddNode,
      nodeId: id,
      context: Buffer.from(memberJson(member)),
    })
    this.#logApplied('add', id)
    return { member, members }
  }

  /** @throws ApiError `memberNotEnoughStarted`, `unhealthy`, and what applying the change refuses */
  async remove(id: bigint): Promise<readonly Member[]> {
    this.#refuseRemoval(id)
    const members = await this.#propose({
      type: ConfChangeType.ConfChangeRemoveNode,
      nodeId: id,
      context: undefined,
    })
    this.#logApplied('remove', id)
    return members
  }

  /** Replaces the peer URLs of a member. @throws ApiError `memberBadUrls` and what applying the change refuses */
  async update(id: bigint, peerUrls: readonly string[]): Promise<readonly Member[]> {
    // Members of etcd stop when they apply an invalid URL. In a cluster of one there are no others.
    const { cluster } = this.#parts
    if (cluster.members().length > 1) checkedUrls(peerUrls)
    // Older members take the flag from this message, and would list a learner as a voter without it.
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
   * Makes a learner a voter. Only the leader knows whether it is ready; other members ask it.
   *
   * @param token the caller's, for a leader of etcd
   * @throws ApiError `memberNotFound`, `memberNotLearner`, `learnerNotReady`, `memberNotEnoughStarted`,
   * `timeoutWaitAppliedIndex`, `timeout`, `notLeader` when only the leader itself can be asked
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
    const { memberId, cluster, config, loop, logger } = this.#parts
    const match = loop.matchOf(id)
    if (match === undefined) throw new ApiError('memberNotFound')
    if (match < (loop.matchOf(memberId) ?? 0) * READY_SHARE) throw new ApiError('learnerNotReady')
    if (config.strictReconfigCheck && !isQuorumStarted(cluster.voters(), { alsoVoters: 1, alsoStarted: 1 })) {
      const error = new ApiError('memberNotEnoughStarted')
      logger.warn('rejecting member promote request; not enough healthy members', {
        'local-member-id': hexId(memberId),
        'requested-member-remove-id': hexId(id),
        error: error.message,
      })
      throw error
    }
    const members = await this.#propose({
      type: ConfChangeType.ConfChangeAddNode,
      nodeId: id,
      context: Buffer.from(promotionJson(id)),
    })
    this.#logApplied('promote', id)
    return members
  }

  /** Asks the leader, at each of its URLs in turn, until it answers or time is up. */
  async #forwardPromotion(id: bigint, token: string | undefined): Promise<readonly Member[]> {
    const { authStore, clock, cluster, loop, memberId, peerHttp, requestTimeoutMs } = this.#parts
    const headers = {
      'X-Server-From': hexId(memberId),
      'X-Etcd-Cluster-ID': hexId(cluster.id),
      ...(token === undefined ? {} : { Authorization: token }),
    }
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs
    const leftMs = (): number => deadlineMs - clock.monotonicMs()
    while (leftMs() > 0) {
      const peerUrls = cluster.member(loop.leader)?.peerUrls ?? []
      for (const peerUrl of peerUrls) {
        if (leftMs() <= 0) break
        try {
          const url = `${peerUrl}/members/promote/${id}`
          const response = await peerHttp.request({ url, method: 'POST', headers, timeoutMs: leftMs() })
          // A leader of etcd needs a user's token, and ignores it before 3.5.28. Ours accepts a member, which has checked the user.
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

  /** Waits until everything committed is applied here, because the checks read the membership. */
  async #waitApplied(): Promise<void> {
    const { clock, loop } = this.#parts
    const index = loop.committedIndex
    const giveUpMs = clock.monotonicMs() + APPLY_WAIT_MS
    while (loop.appliedIndex < index) {
      if (clock.monotonicMs() >= giveUpMs) throw new ApiError('timeoutWaitAppliedIndex')
      await clock.sleep(APPLY_POLL_MS)
    }
  }

  #refuseAddition(member: Member): void {
    const { memberId, cluster, config, logger } = this.#parts
    if (!config.strictReconfigCheck) return
    const voters = cluster.voters()
    const refuse = (reason: ErrorReason, text: string): ApiError => {
      const error = new ApiError(reason)
      logger.warn(text, {
        'local-member-id': hexId(memberId),
        'requested-member-add': memberJson(member),
        error: error.message,
      })
      return error
    }
    if (!member.isLearner && !isQuorumStarted(voters, { alsoVoters: 1, alsoStarted: 0 }))
      throw refuse('memberNotEnoughStarted', 'rejecting member add request; not enough healthy members')
    // A single voter is its own quorum, whatever the learners do.
    if (voters.length > 1 && this.#healthy(voters) < quorum(voters.length + 1)) {
      throw refuse(
        'unhealthy',
        'rejecting member add request; local member has not been connected to all peers, reconfigure breaks active quorum',
      )
    }
  }

  #refuseRemoval(id: bigint): void {
    const { memberId, cluster, config, logger } = this.#parts
    // No quorum needs a learner.
    if (cluster.member(id)?.isLearner === true) return
    const voters = cluster.voters()
    const others = voters.filter((member) => member.id !== id)
    // The last voter stays even without the strict check: etcd members panic when they apply its removal.
    if (!config.strictReconfigCheck && others.length > 0) return
    const refuse = (reason: ErrorReason, text: string): ApiError => {
      const error = new ApiError(reason)
      logger.warn(text, {
        'local-member-id': hexId(memberId),
        'requested-member-remove': hexId(id),
        error: error.message,
      })
      return error
    }
    if (!isQuorumStarted(others, { alsoVoters: 0, alsoStarted: 0 })) {
      throw refuse('memberNotEnoughStarted', 'rejecting member remove request; not enough healthy members')
    }
    // The quorum that is up does not include a member that is down.
    if (id !== memberId && this.#parts.transport.activeSinceMs(id) === undefined) return
    if (this.#healthy(voters) - 1 < 1 + Math.floor((voters.length - 1) / 2)) {
      throw refuse(
        'unhealthy',
        'rejecting member remove request; local member has not been connected to all peers, reconfigure breaks active quorum',
      )
    }
  }

  /** How many of `members` are healthy, this one included. */
  #healthy(members: readonly Member[]): number {
    const { memberId, clock } = this.#parts
    const sinceMs = clock.monotonicMs() - HEALTHY_AFTER_MS
    return members.filter(
      ({ id }) => id === memberId || (this.#parts.transport.activeSinceMs(id) ?? Infinity) <= sinceMs,
    ).length
  }

  /** @returns the members once this one has applied the change */
  #propose(change: Omit<ConfChange, 'id'>): Promise<readonly Member[]> {
    return this.#parts.proposer.confChange(change)
  }

  #logApplied(change: string, id: bigint): void {
    this.#parts.logger.info('applied a configuration change through raft', {
      'local-member-id': hexId(this.#parts.memberId),
      'raft-conf-change': change,
      'raft-conf-change-node-id': hexId(id),
    })
  }
}

function quorum(voters: number): number {
  return Math.floor(voters / 2) + 1
}

/** Whether enough voters have started, counting members that are about to become voters. */
function isQuorumStarted(
  voters: readonly Member[],
  { alsoVoters, alsoStarted }: { readonly alsoVoters: number; readonly alsoStarted: number },
): boolean {
  const count = voters.length + alsoVoters
  const started = voters.filter((member) => member.name !== '').length + alsoStarted
  // The second member of a cluster must be added before it can run.
  if (alsoVoters > alsoStarted && started === 1 && count === 2) return true
  return started >= quorum(count)
}

/** @throws ApiError `memberBadUrls` */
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

/** Reads the leader's answer to a promotion. @throws ApiError when it refuses; Error for any other answer */
function promotionOf({ status, body }: PeerResponse): readonly Member[] {
  const text = body.toString('utf8')
  if (status === 200) return parseMembers(text)
  if (status === 404) throw new ApiError('memberNotFound')
  if (status === 412) {
    const refusal = preconditions.find((error) => text.includes(internalText(error)))
    if (refusal !== undefined) throw new ApiError(refusal.reason)
  }
  throw new Error(`the leader answered ${status} to a promotion: ${text}`)
}
