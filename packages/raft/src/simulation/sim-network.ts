import { type Entry, type Message, MessageType } from '../messages.ts'
import type { SimRandom } from './sim-random.ts'

/** The faults of a network, in percent and rounds. */
export interface NetworkOptions {
  lossPercent: number
  duplicatePercent: number
  delayMax: number
  /**
   * Messages that are delayed up to sixtyfold, so that they arrive after an election, crash or configuration change.
   */
  stragglerPercent: number
  /** Heartbeat responses that are duplicated, some with a delay. */
  echoPercent: number
}

interface InFlight {
  readonly due: number
  readonly order: number
  readonly message: Message
}

/** Carries messages between members. Like on a real network, the receiver gets a copy. */
export class SimNetwork {
  readonly options: NetworkOptions
  readonly #random: SimRandom
  readonly #lost: (message: Message) => void
  #inFlight: InFlight[] = []
  #cut = new Set<string>()
  #now = 0
  #order = 0

  /** @param lost called for messages whose sender can detect the failure */
  constructor(options: NetworkOptions, random: SimRandom, lost: (message: Message) => void) {
    this.options = options
    this.#random = random
    this.#lost = lost
  }

  send(message: Message): void {
    const random = this.#random
    const { lossPercent, delayMax, stragglerPercent, echoPercent } = this.options
    const isEcho = message.type === MessageType.MsgHeartbeatResp && random.chance(echoPercent)
    const duplicatePercent = isEcho ? 100 : this.options.duplicatePercent
    // Messages already in flight when a link is cut still arrive.
    if (this.#cut.has(`${message.from}>${message.to}`) || random.chance(lossPercent)) {
      this.#lost(message)
      return
    }
    const copies = random.chance(duplicatePercent) ? 2 : 1
    for (let i = 0; i < copies; i++) {
      const isLate = random.chance(isEcho && i === 1 ? 50 : stragglerPercent)
      const delay = random.between(1, delayMax) * (isLate ? random.between(5, 60) : 1)
      this.#inFlight.push({ due: this.#now + delay, order: this.#order++, message: copyOf(message) })
    }
  }

  /** Cuts what goes from `from` to `to`. */
  cut(from: bigint, to: bigint): void {
    this.#cut.add(`${from}>${to}`)
  }

  /** Cuts the links between `group` and `others`, at random in one direction only. */
  partition(group: readonly bigint[], others: readonly bigint[]): void {
    const random = this.#random
    const direction = random.below(3)
    for (const a of group) {
      for (const b of others) {
        if (direction !== 1) this.cut(a, b)
        if (direction !== 2) this.cut(b, a)
      }
    }
  }

  /** Drops all messages in flight. */
  clear(): void {
    const lost = this.#inFlight
    this.#inFlight = []
    for (const { message } of lost) this.#lost(message)
  }

  heal(): void {
    this.#cut = new Set()
  }

  /** Advances one round. @returns the messages that arrive, in order; those for paused members are held back */
  advance(isPaused: (id: bigint) => boolean): Message[] {
    this.#now++
    const arrives = ({ due, message }: InFlight): boolean => due <= this.#now && !isPaused(message.to)
    const arrived = this.#inFlight.filter(arrives)
    this.#inFlight = this.#inFlight.filter((one) => !arrives(one))
    arrived.sort((a, b) => a.due - b.due || a.order - b.order)
    return arrived.map(({ message }) => message)
  }
}

function copyOf(message: Message): Message {
  return {
    ...message,
    entries: message.entries.map((entry): Entry => ({ ...entry })),
    // On the wire, only MsgSnap has a snapshot.
    snapshot: message.type === MessageType.MsgSnap ? message.snapshot : undefined,
  }
}
