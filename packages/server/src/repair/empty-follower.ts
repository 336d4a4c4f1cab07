import { type Message, MessageType, NONE, newMessage } from '@etcd-ts/raft'

/** How many heartbeats pass between two requests for a leadership transfer. */
const HEARTBEATS_PER_TRANSFER = 50

export interface EmptyFollowerOptions {
  readonly memberId: bigint
  /** The term in the WAL. Leaders of earlier terms are ignored. */
  readonly term: number
  /** The other voters that can be reached. */
  voters(): readonly bigint[]
  send(message: Message): void
  /** Called if the leader sends its log from the first entry, and therefore no snapshot. */
  onWholeLog(): void
}

/**
 * Makes a leader that runs etcd send a snapshot, for which it has no endpoint, by answering as a follower whose log is
 * empty. It never votes, accepts an entry or confirms a read, so no decision of the cluster depends on it.
 *
 * A leader does not go back behind the entries that a follower has acknowledged to it. It is then asked to transfer
 * leadership, since a new leader knows nothing about its followers.
 */
export class EmptyFollower {
  readonly #options: EmptyFollowerOptions
  #heartbeats = 0

  constructor(options: EmptyFollowerOptions) {
    this.#options = options
  }

  receive({ type, from, term, index, commit }: Message): void {
    const options = this.#options
    if (term < options.term) return
    const respond = (type: MessageType, fields: Partial<Message>): void =>
      options.send({ ...newMessage(type, from), from: options.memberId, term, ...fields })
    if (type === MessageType.MsgApp) {
      if (index === 0) options.onWholeLog()
      else respond(MessageType.MsgAppResp, { index, reject: true })
    } else if (type === MessageType.MsgHeartbeat) {
      // The commit index of a heartbeat is at most what the follower has acknowledged.
      if (commit === 0) return respond(MessageType.MsgHeartbeatResp, {})
      if (this.#heartbeats++ % HEARTBEATS_PER_TRANSFER !== 0) return
      const successor = options.voters().find((id) => id !== from) ?? NONE
      if (successor !== NONE) respond(MessageType.MsgTransferLeader, { from: successor })
    }
  }
}
