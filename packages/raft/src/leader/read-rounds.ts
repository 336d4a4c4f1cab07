import { EntryType, MessageType, NONE, isSameBytes, newEntry } from '../messages.ts'
import type { Host } from './host.ts'
import type { Link } from './link.ts'

export interface ReadRequest {
  /** The member that has forwarded it, or `NONE` for the leader's own. */
  readonly from: bigint
  readonly context: Uint8Array
}

interface Round extends ReadRequest {
  /**
   * The context of its heartbeats: the number of the round, as a float64. With the request's own context there, late
   * responses could confirm a duplicate of the request after another leader had been elected.
   */
  readonly label: Uint8Array
  /** The commit index when the round began. */
  readonly index: number
  readonly confirmedBy: Set<bigint>
}

/**
 * Linearizable reads without log entries (dissertation, section 6.4). A read may be served at the leader's commit
 * index once a quorum has confirmed, after the read began, that it knows no later term.
 */
export class ReadRounds {
  /** Oldest first. */
  readonly open: Round[] = []
  readonly #host: Host
  readonly #links: ReadonlyMap<bigint, Link>
  #count = 0

  constructor(host: Host, links: ReadonlyMap<bigint, Link>) {
    this.#host = host
    this.#links = links
  }

  /** Whether a request from `asker` needs no round, because the request itself is the missing confirmation. */
  isConfirmedBy(asker: bigint): boolean {
    const { id, membership } = this.#host
    return membership.isQuorum((voter) => voter === id || voter === asker)
  }

  /** The leader must have committed an entry of its term. Until then, its commit index may be too low. */
  start(request: ReadRequest): void {
    const { from, context } = request
    if (this.isConfirmedBy(from)) return this.#answer(request, this.#host.log.committed)
    const repeated = this.open.find((round) => round.from === from && isSameBytes(round.context, context))
    this.sendHeartbeats(repeated ?? this.#open(request))
  }

  #open({ from, context }: ReadRequest): Round {
    const { id, log } = this.#host
    const label = new Uint8Array(8)
    new DataView(label.buffer).setFloat64(0, ++this.#count)
    const round = { from, context, label, index: log.committed, confirmedBy: new Set([id]) }
    this.open.push(round)
    return round
  }

  /** By default, the heartbeats repeat the newest round, whose confirmation also ends all earlier ones. */
  sendHeartbeats(round = this.open.at(-1)): void {
    for (const link of this.#links.values()) link.sendHeartbeat(round?.label)
  }

  /** `peer` has responded to a heartbeat that had the context `label`. */
  confirm(peer: bigint, label: Uint8Array | undefined): void {
    const at = this.open.findIndex((round) => isSameBytes(label, round.label))
    if (at < 0) return
    const { confirmedBy } = this.open[at]!
    confirmedBy.add(peer)
    if (!this.#host.membership.isQuorum((voter) => confirmedBy.has(voter))) return
    for (const round of this.open.splice(0, at + 1)) this.#answer(round, round.index)
  }

  #answer({ from, context }: ReadRequest, index: number): void {
    const host = this.#host
    if (from === NONE || from === host.id) return host.answerRead(context, index)
    const response = host.message(MessageType.MsgReadIndexResp, from)
    response.index = index
    response.entries = [newEntry(EntryType.EntryNormal, context)]
    host.send(response)
  }
}
