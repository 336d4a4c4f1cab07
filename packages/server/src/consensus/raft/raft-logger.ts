import { hexId } from '@etcd-ts/api'
import { type Message, MessageType, type Raft, type Warning, messageTypeName } from '@etcd-ts/raft'
import type { Logger } from '../../common/log/index.ts'

/**
 * Raft returns data, and this turns it into log lines. Elections are logged at debug level, since the Raft loop already logs
 * each new leader. The lines that operators search for keep etcd's words.
 */
export class RaftLogger {
  readonly #raft: Raft
  readonly #logger: Logger
  #role: Raft['role'] | undefined
  #term = 0

  constructor(raft: Raft, logger: Logger) {
    this.#raft = raft
    this.#logger = logger
  }

  /** Logs the role and the term if they have changed. */
  observeRole(): void {
    const { id, role, term } = this.#raft
    if (role === this.#role && term === this.#term) return
    this.#role = role
    this.#term = term
    this.#logger.debug(
      `${hexId(id)} became ${role === 'preCandidate' ? 'pre-candidate' : role} at term ${term}`,
    )
  }

  /** Logs a message if it is part of an election. */
  sending({ type, from, to, term, index, logTerm, reject }: Message): void {
    const isRequest = type === MessageType.MsgVote || type === MessageType.MsgPreVote
    if (!isRequest && type !== MessageType.MsgVoteResp && type !== MessageType.MsgPreVoteResp) return
    const ballot = messageTypeName(type).replace('Resp', '')
    const action = isRequest ? `sent ${ballot} to` : reject ? `rejected ${ballot} from` : `cast ${ballot} for`
    const lastEntry = isRequest ? { 'last-index': index, 'last-term': logTerm } : {}
    this.#logger.debug(`${hexId(from)} ${action} ${hexId(to)} at term ${term}`, lastEntry)
  }

  warn(warning: Warning): void {
    const { id, term, log } = this.#raft
    const logger = this.#logger
    switch (warning.kind) {
      case 'lostQuorum':
        return logger.warn(`${hexId(id)} stepped down to follower since quorum is not active`)
      case 'cannotCampaign':
        return logger.warn(
          `${hexId(id)} cannot campaign at term ${term} until it has applied a membership change`,
        )
      case 'tooMuchUnapplied':
        return logger.warn('holding back proposals, because too many are not yet applied')
      case 'lostEntries':
        return logger.error(
          'this member has lost entries that it had acknowledged; the leader will resend them',
          {
            'commit-index': warning.index,
            'last-index': log.lastIndex,
          },
        )
      case 'acknowledgedBeyondLog':
        return logger.error('ignored a response about an entry that this leader does not have', {
          'remote-peer-id': hexId(warning.peer),
          index: warning.index,
        })
      case 'snapshotWithoutMember':
        return logger.warn('ignored a snapshot that does not list this member', {
          'snapshot-index': warning.index,
        })
    }
  }
}
