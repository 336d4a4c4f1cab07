import { type Entry, type Message, MessageType, newMessage } from '@etcd-ts/raft'
import { type Candidate, chooseSuccessor } from '../../consensus/membership/successor.ts'

/** The heartbeats between two requests for a transfer. A leader accepts no writes during one, so failing ones must be rare. */
const HEARTBEATS_PER_TRANSFER = 50

export interface EmptyFollowerOptions {
  readonly memberId: bigint
  /** The term in the WAL. Leaders of earlier terms are ignored. */
  readonly term: number
  /** The other voters that can be reached. */
  voters(): readonly Candidate[]
  send(message: Message): void
  /** The index of the WAL's snapshot. */
  readonly snapshotIndex: number
  /** Called with the entries up to that index, if the leader sends those and therefore no snapshot. */
  onEntries(entries: readonly Entry[]): void
}

/**
 * Makes a leader that cannot be asked for a snapshot, such as etcd, send one, by answering as a follower whose log is
 * empty. It never votes or confirms a read, and acknowledges only entries that its WAL knows to be committed, so no decision
 * of the cluster depends on it.
 *
 * A leader does not go back behind the entries that a follower has acknowledged to it. It is then asked to transfer
 * leadership, since a new leader knows nothing about its followers.
 */
export class EmptyFollower {
  readonly #options: EmptyFollowerOptions
  readonly #entries: Entry[] = []
  #heartbeats = 0
  #hasLeader = false

  constructor(options: EmptyFollowerOptions) {
    this.#options = options
  }

  /** Whether a leader has sent a heartbeat since the last call. */
  hasLeader(): boolean {
    const has = this.#hasLeader
    this.#hasLeader = false
    return has
  }

  receive({ type, from, term, index, commit, entries }: Message): void {
    const [options, kept] = [this.#options, this.#entries]
    if (term < options.term) return
    const respond = (type: MessageType, fields: Partial<Message>): void =>
      options.send({ ...newMessage(type, from), from: options.memberId, term, ...fields })
    if (type === MessageType.MsgApp) {
      if (index > kept.length)
        return respond(MessageType.MsgAppResp, { index, reject: true, rejectHint: kept.length })
      for (const entry of entries.slice(kept.length - index, options.snapshotIndex - index)) kept.push(entry)
      if (kept.length === options.snapshotIndex) options.onEntries(kept)
      else respond(MessageType.MsgAppResp, { index: kept.length })
    } else if (type === MessageType.MsgHeartbeat) {
      this.#hasLeader = true
      // The commit index of a heartbeat is at most what the follower has acknowledged.
      if (commit <= kept.length) return respond(MessageType.MsgHeartbeatResp, {})
      if (this.#heartbeats++ % HEARTBEATS_PER_TRANSFER !== 0) return
      const successor = chooseSuccessor(options.voters().filter(({ id }) => id !== from))
      if (successor !== undefined) respond(MessageType.MsgTransferLeader, { from: successor })
    }
  }
}
