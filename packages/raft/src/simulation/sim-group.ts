/** The members of a simulated group, the network between them, and what each of them does in a round. */
import { type Message, MessageType } from '../messages.ts'
import { describeMessage } from './describe.ts'
import { type MemberStore, StoreDamage } from './member-store.ts'
import { MemoryStore } from './memory-store.ts'
import type { Plant } from './plants.ts'
import { type MemberOptions, SimMember } from './sim-member.ts'
import { SimNetwork } from './sim-network.ts'
import { SimRandom } from './sim-random.ts'
import { Truth } from './truth.ts'
import {
  type Focus,
  type Weather,
  chooseFounders,
  chooseMemberOptions,
  chooseNetwork,
  chooseWeather,
} from './weather.ts'

export interface GroupOptions {
  readonly seed: number
  readonly plant?: Plant | undefined
  /** The kind of faults to concentrate on. By default the seed chooses. */
  readonly focus?: Focus | undefined
  /** Receives each event. */
  readonly trace?: ((text: string) => void) | undefined
  /** Makes the store of a member instead of one in memory. */
  readonly openStore?: ((id: bigint, random: SimRandom) => MemberStore) | undefined
  /** See `TruthOptions.checksPromises`. */
  readonly checksPromises?: boolean | undefined
}

/** Checks Raft's safety properties after every action of a member. */
export class SimGroup {
  readonly random: SimRandom
  readonly truth: Truth
  readonly network: SimNetwork
  readonly members = new Map<bigint, SimMember>()
  readonly options: MemberOptions
  readonly founders: readonly bigint[]
  readonly weather: Weather
  /** Paused members, and the round in which each resumes. */
  readonly paused = new Map<bigint, number>()
  /** A stalled disk completes no sync, and a full one no write either, until the given round. */
  readonly diskFaults = new Map<bigint, { readonly kind: 'stalled' | 'full'; readonly until: number }>()
  /** Ticks in a hundred rounds. */
  readonly clockSpeeds = new Map<bigint, number>()
  /** Members that have detected the loss of durable data. They never restart. */
  readonly damaged = new Set<bigint>()
  /** No more faults are injected, and all pending work completes in each round. */
  isRecovering = false
  round = 0
  /** Digest of all events. */
  fingerprint = 0
  elections = 0
  transfers = 0
  snapshots = 0
  crashes = 0
  readonly #plant: Plant | undefined
  readonly #trace: ((text: string) => void) | undefined
  readonly #openStore: (id: bigint, random: SimRandom) => MemberStore
  readonly #reusesReadContexts: boolean
  readonly #crashPercentAtWork: number

  constructor({ seed, plant, focus, trace, openStore, checksPromises = true }: GroupOptions) {
    const random = new SimRandom(seed)
    this.random = random
    this.#plant = plant
    this.#trace = trace
    this.#openStore = openStore ?? ((_, chance) => new MemoryStore(chance, plant))
    this.founders = chooseFounders(random, focus)
    this.weather = chooseWeather(random, focus)
    this.options = chooseMemberOptions(random, seed)
    this.#crashPercentAtWork = random.chance(30) ? 1 : 0
    this.#reusesReadContexts = random.chance(40) || focus === 'reads'
    this.network = new SimNetwork(chooseNetwork(random, focus), random.fork(), (message) =>
      this.#lost(message),
    )
    this.truth = new Truth({ founderCount: this.founders.length, checksPromises })
    for (const id of this.founders) this.addMember(id)
  }

  addMember(id: bigint): SimMember {
    const isFounder = this.founders.includes(id)
    const store = this.#openStore(id, this.random.fork())
    const random = this.random.fork()
    const member = new SimMember(id, store, this.options, {
      random,
      truth: this.truth,
      plant: this.#plant,
      founders: isFounder ? this.founders : undefined,
      reusesReadContexts: this.#reusesReadContexts,
      crashesAtWork: () => !this.isRecovering && random.chance(this.#crashPercentAtWork),
      send: (message) => this.network.send(message),
      trace: (text) => this.note(text),
    })
    this.members.set(id, member)
    return member
  }

  start(member: SimMember): void {
    if (this.damaged.has(member.id)) return
    try {
      member.start()
    } catch (error) {
      if (!(error instanceof StoreDamage)) throw error
      this.note(`${member.id} does not start: ${error.message}`)
      this.damaged.add(member.id)
      return
    }
    this.note(`${member.id} starts`)
    this.#check(member)
  }

  crash(member: SimMember): void {
    this.note(`${member.id} crashes`)
    this.crashes++
    member.crash()
  }

  up(): SimMember[] {
    return [...this.members.values()].filter(({ isUp }) => isUp)
  }

  leader(among: readonly SimMember[] = this.up()): SimMember | undefined {
    const leaders = among.filter((member) => member.isUp && member.raft.role === 'leader')
    return leaders.sort((a, b) => b.raft.term - a.raft.term)[0]
  }

  runRound(): void {
    for (const message of this.network.advance((id) => this.isPaused(id))) this.#deliver(message)
    for (const member of this.up()) {
      if (this.isPaused(member.id)) continue
      for (let ticks = this.#ticks(member.id); ticks > 0 && member.isUp; ticks--) {
        this.act(member, () => member.raft.tick())
      }
      this.#work(member)
    }
  }

  /** A round in which all messages arrive and all work is done. */
  runCalmRound(): void {
    this.round++
    for (const message of this.network.advance(() => false)) this.#deliver(message)
    for (const member of this.up()) {
      this.act(member, () => member.raft.tick())
      while (this.#work(member));
    }
  }

  isPaused(id: bigint): boolean {
    return (this.paused.get(id) ?? 0) > this.round
  }

  /** Returns how often a member ticks in this round. Clocks run at different speeds. */
  #ticks(id: bigint): number {
    let speed = this.clockSpeeds.get(id)
    if (speed === undefined) {
      speed = this.random.between(30, 200)
      this.clockSpeeds.set(id, speed)
    }
    return Math.floor(speed / 100) + (this.random.chance(speed % 100) ? 1 : 0)
  }

  /** @returns whether there was anything to do */
  #work(member: SimMember): boolean {
    const random = this.random
    let isBusy = false
    const act = (percent: number, action: () => boolean): void => {
      while (member.isUp && (this.isRecovering || random.chance(percent))) {
        let didSomething = false
        this.act(member, () => {
          didSomething = action()
        })
        if (!didSomething) return
        isBusy = true
      }
    }
    const { disk, apply } = this.weather
    const fault = this.diskFaults.get(member.id)?.kind
    act(90, () => member.takeEffects())
    if (fault !== 'full') act(disk, () => member.write())
    if (fault === undefined) act(disk, () => member.finishSync())
    act(apply, () => member.apply())
    act(30, () => member.takeEffects())
    return isBusy
  }

  #deliver(message: Message): void {
    const member = this.members.get(message.to)
    if (member?.isUp !== true) {
      this.#lost(message)
      return
    }
    this.note(describeMessage(message))
    if (message.type === MessageType.MsgSnap) {
      this.snapshots++
      this.#report(message, true)
    } else if (message.type === MessageType.MsgTimeoutNow) {
      this.transfers++
    }
    this.act(member, () => member.step(message))
  }

  /** Reports some lost messages to their sender, and every lost snapshot. */
  #lost(message: Message): void {
    if (message.type === MessageType.MsgSnap) {
      this.#report(message, false)
      return
    }
    const sender = this.members.get(message.from)
    if (sender?.isUp === true && this.random.chance(20)) {
      this.act(sender, () => sender.raft.reportUnreachable(message.to))
    }
  }

  #report(message: Message, isDelivered: boolean): void {
    const sender = this.members.get(message.from)
    if (sender?.isUp === true) {
      this.act(sender, () => sender.raft.reportSnapshot(message.to, isDelivered))
    }
  }

  /** Runs an action of `member`, and checks the result. */
  act(member: SimMember, action: () => void): void {
    action()
    if (member.isUp) {
      this.#check(member)
    } else {
      this.crashes++
      this.note(`${member.id} crashes at work`)
    }
  }

  #check(member: SimMember): void {
    const { raft } = member
    this.truth.observe(member, [...this.members.values()], member.commitSeen, member.leaderTermSeen)
    member.commitSeen = raft.log.committed
    const isLeader = raft.role === 'leader'
    if (isLeader && member.leaderTermSeen !== raft.term) {
      this.elections++
      this.note(`${member.id} leads in term ${raft.term}`)
    }
    member.leaderTermSeen = isLeader ? raft.term : 0
  }

  note(text: string): void {
    for (let i = 0; i < text.length; i++) {
      this.fingerprint = (Math.imul(this.fingerprint, 31) + text.charCodeAt(i)) | 0
    }
    this.#trace?.(`${this.round} ${text}`)
  }
}
