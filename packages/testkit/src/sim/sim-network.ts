import type { Clock } from '@etcd-ts/platform'
import type { SeededRandom } from '../base/seeded-random.ts'

/** The behaviour of one directed link. Probabilities are in `[0, 1]`. */
export interface LinkOptions {
  readonly delayMinMs: number
  readonly delayMaxMs: number
  readonly lossProbability: number
  readonly duplicateProbability: number
}

const PERFECT: LinkOptions = { delayMinMs: 0, delayMaxMs: 0, lossProbability: 0, duplicateProbability: 0 }

/**
 * Delivers messages between named nodes over directed links that delay, drop and duplicate them. Each message has its
 * own random delay, so they are also reordered. Messages are passed by reference, without serialization.
 */
export class SimNetwork<M> {
  readonly #clock: Clock
  readonly #random: SeededRandom
  readonly #receivers = new Map<string, (message: M, from: string) => void>()
  readonly #links = new Map<string, LinkOptions>()
  readonly #cut = new Set<string>()
  #options: LinkOptions = PERFECT

  constructor(clock: Clock, random: SeededRandom) {
    this.#clock = clock
    this.#random = random
  }

  /** Makes `node` reachable. Messages to an unattached node are dropped. */
  attach(node: string, receive: (message: M, from: string) => void): void {
    this.#receivers.set(node, receive)
  }

  detach(node: string): void {
    this.#receivers.delete(node)
  }

  isAttached(node: string): boolean {
    return this.#receivers.has(node)
  }

  isCut(from: string, to: string): boolean {
    return this.#cut.has(link(from, to))
  }

  /** Sets the options of all links that have none of their own. */
  setDefault(options: Partial<LinkOptions>): void {
    this.#options = { ...PERFECT, ...options }
  }

  /** Sets the options of the link from `from` to `to`. */
  setLink(from: string, to: string, options: Partial<LinkOptions>): void {
    this.#links.set(link(from, to), { ...PERFECT, ...options })
  }

  /** Drops all messages from `from` to `to`, including those in flight, until `heal`. */
  cut(from: string, to: string): void {
    this.#cut.add(link(from, to))
  }

  /** Cuts both directions between every node of `one` and every node of `other`. */
  partition(one: readonly string[], other: readonly string[]): void {
    for (const a of one) {
      for (const b of other) {
        this.cut(a, b)
        this.cut(b, a)
      }
    }
  }

  /** Undoes every cut. */
  heal(): void {
    this.#cut.clear()
  }

  /** @param isOnce whether the message is exempt from duplication */
  send(from: string, to: string, message: M, isOnce = false): void {
    const options = this.#links.get(link(from, to)) ?? this.#options
    const copies = this.#random.chance(options.duplicateProbability) && !isOnce ? 2 : 1
    for (let i = 0; i < copies; i++) {
      if (this.#random.chance(options.lossProbability)) continue
      const spreadMs = options.delayMaxMs - options.delayMinMs
      const delayMs = options.delayMinMs + (spreadMs > 0 ? this.#random.below(spreadMs + 1) : 0)
      this.#clock.setTimer(delayMs, () => this.#deliver(from, to, message))
    }
  }

  #deliver(from: string, to: string, message: M): void {
    if (!this.#cut.has(link(from, to))) this.#receivers.get(to)?.(message, from)
  }
}

function link(from: string, to: string): string {
  return `${from} → ${to}`
}
