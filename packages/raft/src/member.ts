import type { Effects, ReadResult, Warning } from './effects.ts'
import { ElectionTimer } from './election-timer.ts'
import { broken } from './invariant.ts'
import type { Leader } from './leader/leader.ts'
import type { RaftLog } from './log/raft-log.ts'
import { WriteQueue } from './log/write-queue.ts'
import { Membership } from './membership.ts'
import type { MessageOf, PeerMessage } from './message-fields.ts'
import { type Message, NONE, newMessage } from './messages.ts'
import type { RaftOptions, SavedState } from './options.ts'
import type { Tally } from './tally.ts'

/** Each role holds what only it needs, and that ends with it. */
export type Role =
  | { readonly kind: 'follower'; leader: bigint }
  /** `election` is that of the current term, if this member stood in it: slow voters may still decide it. */
  | { readonly kind: 'preCandidate'; readonly tally: Tally; readonly election: Tally | undefined }
  | { readonly kind: 'candidate'; readonly tally: Tally }
  | Leader

/** The state that a member has in every role, and the effects that it has yet to hand to its driver. */
export class Member {
  readonly id: bigint
  readonly options: RaftOptions
  readonly log: RaftLog
  readonly writes: WriteQueue
  readonly timer: ElectionTimer
  term: number
  /** The member that it has voted for in `term`, or `NONE`. */
  vote: bigint
  role: Role = { kind: 'follower', leader: NONE }
  /** That of the last applied change, or of a later snapshot. */
  membership: Membership
  /** Messages whose write is synced. They are older than `#messages`, and leave first. */
  #released: Message[] = []
  #messages: Message[] = []
  #reads: ReadResult[] = []
  #warnings: Warning[] = []

  constructor(options: RaftOptions, { hardState, confState, log }: SavedState) {
    const { term, vote, commit } = hardState
    if (commit < log.committed && (term > 0 || commit > 0))
      broken(`the stored commit index ${commit} is before the snapshot at ${log.committed}`)
    log.commit(commit)
    this.id = options.id
    this.options = options
    this.log = log
    this.writes = new WriteQueue(log, hardState)
    this.timer = new ElectionTimer(options)
    this.term = term
    this.vote = vote
    this.membership = Membership.of(confState)
  }

  get leader(): bigint {
    const { role } = this
    return role.kind === 'follower' ? role.leader : role.kind === 'leader' ? this.id : NONE
  }

  /** Becomes a follower, in the current term or a later one. */
  follow(term: number, leader: bigint): void {
    if (term < this.term) broken(`term ${this.term} cannot go back to ${term}`)
    if (term > this.term) this.vote = NONE
    this.term = term
    this.role = { kind: 'follower', leader }
    this.timer.redraw()
  }

  /** Ends its own leadership or campaign. */
  resign(): void {
    this.follow(this.term, NONE)
  }

  /** Creates a message from this member in its current term. Like a received one, it is a whole `Message`, on which sending relies. */
  message<Type extends PeerMessage['type']>(type: Type, to: bigint): MessageOf<Type> {
    const message = newMessage(type, to)
    message.from = this.id
    message.term = this.term
    return message as Message & MessageOf<Type>
  }

  /** Sends a message that stays true if this member crashes now. */
  send(message: PeerMessage): void {
    if (message.to === this.id) broken('a member cannot send a message to itself')
    this.#messages.push(message as Message)
  }

  /** Sends a message that tells of this member's term, vote or log, once those are on its disk. */
  sendWhenDurable(message: PeerMessage): void {
    this.writes.next.messages.push(message as Message)
  }

  release(messages: readonly Message[]): void {
    for (const message of messages) this.#released.push(message)
  }

  answerRead(context: Uint8Array, index: number): void {
    this.#reads.push({ context, index })
  }

  warn(warning: Warning): void {
    this.#warnings.push(warning)
  }

  get hasEffects(): boolean {
    return (
      this.#released.length + this.#messages.length + this.#reads.length + this.#warnings.length > 0 ||
      this.writes.hasWrite(this.term, this.vote) ||
      this.log.hasBatch
    )
  }

  takeEffects(): Effects {
    const effects = {
      messages: this.#released.length === 0 ? this.#messages : this.#released.concat(this.#messages),
      write: this.writes.takeWrite(this.term, this.vote),
      committed: this.log.takeBatch(this.options.limits.messageBytes),
      reads: this.#reads,
      warnings: this.#warnings,
    }
    this.#released = []
    this.#messages = []
    this.#reads = []
    this.#warnings = []
    return effects
  }
}
