import { raftpb } from '@etcd-ts/api'
import type { Message } from './core.ts'
import type { Member } from './member.ts'
import { nameOf } from './values.ts'
import type { World } from './world.ts'

type Cluster = World & { readonly running: readonly Member[] }

const { MsgAppResp, MsgPreVote, MsgSnap, MsgTimeoutNow } = raftpb.MessageType
const IN_FLIGHT_MAX = 100

export class Network {
  /** The members whose messages look like etcd's. */
  readonly likeEtcd = new Set<bigint>()
  /** The snapshots whose senders await a report. */
  readonly snapshots: Message[] = []
  readonly #cluster: Cluster
  readonly #inFlight: Message[] = []
  readonly #delayed: Message[] = []

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** @param sender differs from `message.from` if it forwards the message */
  send(sender: bigint, message: Message): void {
    const { random, phase, coverage } = this.#cluster
    const { type, to, reject, rejectHint, context } = message
    const detail = reject ? ' rejection' : rejectHint ? ' with timeout' : context ? ' with context' : ''
    coverage.count(nameOf(message) + detail)
    if (type === MsgSnap) this.snapshots.push(message)
    if (this.likeEtcd.has(sender) || this.likeEtcd.has(to)) message = asEtcdSeesIt(message)
    if (phase.isCut(sender, to) || random.chance(phase.loss)) {
      if (random.chance(phase.delay)) this.#delayed.push(message)
      return
    }
    if (random.chance(phase.duplication)) (random.chance(0.5) ? this.#delayed : this.#inFlight).push(message)
    if (this.#inFlight.push(message) > IN_FLIGHT_MAX) this.#inFlight.shift()
  }

  releaseDelayed(): void {
    const { random } = this.#cluster
    this.#inFlight.push(...this.#delayed.splice(random.below(this.#delayed.length), random.between(1, 8)))
  }

  /** @returns the member that has received a message */
  deliver(): Member | undefined {
    const { random, phase, running } = this.#cluster
    if (this.#inFlight.length === 0) return undefined
    const at = random.chance(phase.reordering) ? random.below(this.#inFlight.length) : 0
    const message = this.#inFlight.splice(at, 1)[0]!
    const member = running.find(({ id }) => id === message.to)
    if (message.type === MsgSnap && member?.isApplying) this.#inFlight.push(message)
    else member?.pair.call('receive', message)
    return member
  }
}

/** etcd states no timeouts and has no context in pre-votes. Version 3.4 also rejects appends without a term. */
function asEtcdSeesIt(message: Message): Message {
  if (message.type === MsgAppResp) return { ...message, logTerm: 0 }
  if (message.type !== MsgPreVote && message.type !== MsgTimeoutNow) return message
  return { ...message, rejectHint: 0, context: undefined }
}
