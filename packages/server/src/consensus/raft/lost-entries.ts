import { hexId } from '@etcd-ts/api'
import { type Message, MessageType, type Raft } from '@etcd-ts/raft'
import type { Logger } from '../../common/log/index.ts'

interface Loss {
  /** The leader of a later term starts without any knowledge of this member's log. */
  readonly term: number
  readonly willResend: boolean
  /** The leader's commit index, which the log lacks. */
  readonly index: number
  /** The append that was rejected last, and the ticks since then. */
  rejectedIndex: number | undefined
  ticks: number
}

/**
 * Handles a member that was started from an older copy of its disk, and lacks entries that it had acknowledged to its leader.
 *
 * A leader of etcd 3.6 or later never goes back behind an acknowledgement. It responds to each rejection with the same append, so
 * the two would exchange them as fast as they can. Raft tolerates the loss of any message, so it is safe to drop the repetitions.
 */
export class LostEntries {
  readonly #raft: Raft
  readonly #electionTicks: number
  readonly #logger: Logger
  #loss: Loss | undefined

  constructor(raft: Raft, electionTicks: number, logger: Logger) {
    this.#raft = raft
    this.#electionTicks = electionTicks
    this.#logger = logger
  }

  /** Called for each heartbeat whose commit `index` is beyond the log. It logs once per term. */
  found(index: number, willResend: boolean): void {
    const { term, leader, log } = this.#raft
    if (this.#loss?.term === term) return
    this.#loss = { term, willResend, index, rejectedIndex: undefined, ticks: 0 }
    const fields = { 'commit-index': index, 'last-index': log.lastIndex }
    if (willResend)
      this.#logger.error(
        'this member has lost entries that it had acknowledged; the leader will resend them',
        fields,
      )
    else
      this.#logger.error(
        'this member has lost entries that it had acknowledged; it stays behind until the leader changes',
        {
          ...fields,
          'leader-id': hexId(leader),
          advice:
            "run 'etcdctl move-leader ID' on the leader, with the ID of an up-to-date member, or restart the leader",
        },
      )
  }

  /** Whether only another leader can bring this member up to date. */
  get needsOtherLeader(): boolean {
    const { term, log } = this.#raft
    return this.#loss?.term === term && !this.#loss.willResend && log.lastIndex < this.#loss.index
  }

  tick(): void {
    if (this.#loss !== undefined) this.#loss.ticks++
  }

  /** Whether to send a message. A useless rejection is repeated once per election timeout, because the first may have been lost. */
  passes({ type, reject, term, index }: Message): boolean {
    const loss = this.#loss
    if (!reject || type !== MessageType.MsgAppResp || loss?.term !== term || loss.willResend) return true
    if (index === loss.rejectedIndex && loss.ticks < this.#electionTicks) return false
    loss.rejectedIndex = index
    loss.ticks = 0
    return true
  }
}
