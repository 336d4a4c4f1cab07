import { hexId } from '@etcd-ts/api'
import {
  type ConfState,
  type Message,
  MessageType,
  type Raft,
  type Snapshot,
  type Warning,
  messageTypeName,
} from '@etcd-ts/raft'
import type { Logger } from '../../common/log/index.ts'

/**
 * Raft returns data, and this turns its inputs and outputs into log lines, in etcd's words where etcd has the line. All but the
 * warnings are at debug level, since the Raft loop already logs each new leader.
 */
export class RaftLogger {
  readonly #raft: Raft
  readonly #logger: Logger
  readonly #name: string
  /** What has been logged. */
  #role: Raft['role'] | undefined
  #term = 0
  #membership: Raft['membership'] | undefined
  #transferee = 0n
  /** The latest vote request of each member, because the response does not repeat it. */
  readonly #requests = new Map<bigint, Message>()
  /** That of the latest snapshot that was received. */
  #confState: ConfState | undefined

  constructor(raft: Raft, logger: Logger) {
    this.#raft = raft
    this.#logger = logger
    this.#name = hexId(raft.id)
    const { membership, term, log } = raft
    logger.debug(
      `newRaft ${this.#name} [peers: [${membership.voters.map(hexId).join()}], term: ${term}, commit: ${log.committed}, applied: ${log.applied}, lastindex: ${log.lastIndex}, lastterm: ${log.last.term}]`,
    )
  }

  /** Logs what has changed in Raft's state. */
  observe(): void {
    const { role, term, membership, transferee } = this.#raft
    if (membership !== this.#membership) {
      this.#membership = membership
      this.#requests.clear()
      const { voters, learners } = membership
      const rest = learners.length === 0 ? '' : ` learners=(${learners.join(' ')})`
      this.#logger.debug(`${this.#name} switched to configuration voters=(${voters.join(' ')})${rest}`)
    }
    if (transferee !== this.#transferee && transferee !== 0n)
      this.#logger.debug(`${this.#name} [term ${term}] starts to transfer leadership to ${hexId(transferee)}`)
    this.#transferee = transferee
    if (role === this.#role && term === this.#term) return
    if (role === 'preCandidate' || (role === 'candidate' && this.#role !== 'preCandidate'))
      this.#logger.debug(
        `${this.#name} is starting a new election at term ${role === 'candidate' ? term - 1 : term}`,
      )
    this.#role = role
    this.#term = term
    this.#logger.debug(`${this.#name} became ${roleNames[role]} at term ${term}`)
  }

  /** Called before Raft gets the message. */
  receiving(message: Message): void {
    const { type, from, reject, snapshot } = message
    const { term, role, membership } = this.#raft
    if (snapshot !== undefined) this.#confState = snapshot.metadata.confState
    if (message.term > term && FROM_LEADER.has(type))
      this.#logger.debug(
        `${this.#name} [term: ${term}] received a ${messageTypeName(type)} message with higher term from ${hexId(from)} [term: ${message.term}]`,
      )
    if (isVoteRequest(type) && membership.has(from)) this.#requests.set(from, message)
    else if (isVoteResponse(type) && (role === 'candidate' || role === 'preCandidate'))
      this.#logger.debug(
        `${this.#name} received ${messageTypeName(type)}${reject ? ' rejection' : ''} from ${hexId(from)} at term ${term}`,
      )
    else if (type === MessageType.MsgTimeoutNow && role === 'follower' && !this.#raft.isReluctant)
      this.#logger.debug(
        `${this.#name} [term ${term}] received MsgTimeoutNow from ${hexId(from)} and starts an election to get leadership.`,
      )
  }

  /** Logs a message if it is part of an election. */
  sending({ type, to, term, index, logTerm, reject }: Message): void {
    if (type === MessageType.MsgTimeoutNow)
      this.#logger.debug(`${this.#name} sent MsgTimeoutNow to ${hexId(to)} after received MsgAppResp`)
    if (!isVoteRequest(type) && !isVoteResponse(type)) return
    const [name, logger, { log, vote, term: ownTerm }] = [this.#name, this.#logger, this.#raft]
    const ballot = messageTypeName(type).replace('Resp', '')
    if (isVoteRequest(type)) {
      logger.debug(
        `${name} [logterm: ${logTerm}, index: ${index}] sent ${ballot} request to ${hexId(to)} at term ${ownTerm}`,
      )
      logger.debug(`${name} sent ${ballot} to ${hexId(to)} at term ${term}`, {
        'last-index': index,
        'last-term': logTerm,
      })
      return
    }
    const action = reject ? `rejected ${ballot} from` : `cast ${ballot} for`
    const request = this.#requests.get(to)
    if (request !== undefined)
      logger.debug(
        `${name} [logterm: ${log.last.term}, index: ${log.lastIndex}, vote: ${hexId(vote)}] ${action} ${hexId(to)} [logterm: ${request.logTerm}, index: ${request.index}] at term ${ownTerm}`,
      )
    logger.debug(`${name} ${action} ${hexId(to)} at term ${term}`)
  }

  restored({ metadata: { index, term } }: Snapshot): void {
    this.#logger.debug(`${this.#name} [commit: ${index}] restored snapshot [index: ${index}, term: ${term}]`)
  }

  warn(warning: Exclude<Warning, { kind: 'lostEntries' }>): void {
    const [name, logger, { term }] = [this.#name, this.#logger, this.#raft]
    switch (warning.kind) {
      case 'lostQuorum':
        return logger.warn(`${name} stepped down to follower since quorum is not active`)
      case 'cannotCampaign':
        return logger.warn(
          `${name} cannot campaign at term ${term} since there are still pending configuration changes to apply`,
          { detail: `${name} cannot campaign at term ${term} until it has applied a membership change` },
        )
      case 'tooMuchUnapplied':
        return logger.warn(
          `${name} appending new entries to log would exceed uncommitted entry size limit; dropping proposal`,
          { detail: 'holding back proposals, because too many are not yet applied' },
        )
      case 'acknowledgedBeyondLog':
        return logger.error('ignored a response about an entry that this leader does not have', {
          'remote-peer-id': hexId(warning.peer),
          index: warning.index,
        })
      case 'snapshotWithoutMember': {
        const { voters = [], learners = [] } = this.#confState ?? {}
        const ids = [...voters.map((id) => `voters:${id}`), ...learners.map((id) => `learners:${id}`)]
        return logger.warn(
          `${name} attempted to restore snapshot but it is not in the ConfState ${ids.join(' ')}; should never happen`,
          { 'snapshot-index': warning.index, detail: 'ignored a snapshot that does not list this member' },
        )
      }
    }
  }
}

const roleNames = {
  follower: 'follower',
  preCandidate: 'pre-candidate',
  candidate: 'candidate',
  leader: 'leader',
}
const FROM_LEADER: ReadonlySet<MessageType> = new Set([
  MessageType.MsgApp,
  MessageType.MsgHeartbeat,
  MessageType.MsgSnap,
])

function isVoteRequest(type: MessageType): boolean {
  return type === MessageType.MsgVote || type === MessageType.MsgPreVote
}

function isVoteResponse(type: MessageType): boolean {
  return type === MessageType.MsgVoteResp || type === MessageType.MsgPreVoteResp
}
