import { ConfChangeType, EntryType, NONE, newEntry } from '../messages.ts'
import { entryOfChange } from './changes.ts'
import { describeConfState, describeLog } from './describe.ts'
import { someMajority } from './majority.ts'
import { type GroupOptions, SimGroup } from './sim-group.ts'
import type { SimMember } from './sim-member.ts'
import type { SimRandom } from './sim-random.ts'
import { Violation } from './violation.ts'
import { calm } from './weather.ts'

export interface SimulationOptions extends GroupOptions {
  /** For how many rounds faults are injected. Default: `ROUNDS`. */
  readonly rounds?: number | undefined
}

export interface SimulationResult {
  /** Digest of all events: the same seed gives the same one. */
  readonly fingerprint: number
  readonly committed: number
  readonly elections: number
  readonly transfers: number
  readonly stepDowns: number
  readonly confChanges: number
  readonly withLearners: number
  readonly snapshots: number
  readonly reads: number
  readonly crashes: number
  /** Recoveries of a majority without the others. */
  readonly majorities: number
}

export const ROUNDS = 500
/** A tick of each clock a round. */
const ROUNDS_TO_SETTLE_MAX = 2_000
/** After this many rounds, no proposal is still in flight. */
const ROUNDS_TO_CALM_DOWN = 5
const MEMBERS_MAX = 9

/**
 * Runs one group through rounds of everything that can go wrong, then lets it recover, all of it chosen by `seed`:
 * messages that get lost, late, out of order, twice, in one direction only; partitions; crashes that lose what is not
 * synced; stalled and full disks; members that stand still; clocks of different speeds that jump; snapshots; membership changes; transfers of
 * leadership; leaders that step down; reluctant members; reads. It recovers in two steps: a random majority without the others, then everybody.
 *
 * @throws Violation if a promise of raft is broken, at the moment when it is, or if the group does not recover
 */
export function simulate(options: SimulationOptions): SimulationResult {
  const simulation = new Simulation(options)
  for (const _ of simulation.rounds());
  return simulation.result()
}

/** `simulate`, round by round, for stores that need time to pass between rounds. */
export class Simulation {
  readonly #group: SimGroup
  readonly #random: SimRandom
  readonly #seed: number
  readonly #roundsMax: number
  #proposals = 0
  readonly #focus: SimulationOptions['focus']
  #majorities = 0
  #stepDowns = 0

  constructor(options: SimulationOptions) {
    this.#group = new SimGroup(options)
    this.#random = this.#group.random
    this.#seed = options.seed
    this.#focus = options.focus
    this.#roundsMax = options.rounds ?? ROUNDS
  }

  /** Runs all of it. Yields after each round. */
  *rounds(): Generator<undefined> {
    this.#group.note(`seed ${this.#seed}: ${JSON.stringify(this.#group.options, replaceInfinity)}`)
    this.#group.note(
      `weather ${JSON.stringify(this.#group.weather)}, network ${JSON.stringify(this.#group.network.options)}`,
    )
    for (const member of this.#group.members.values()) this.#group.start(member)
    for (this.#group.round = 1; this.#group.round <= this.#roundsMax; this.#group.round++) {
      this.#disturb()
      this.#use()
      this.#group.runRound()
      yield
    }
    yield* this.#recover()
  }

  result(): SimulationResult {
    const { truth, fingerprint, elections, transfers, snapshots, crashes } = this.#group
    const { committed, confChanges, withLearners, reads } = truth
    return {
      fingerprint,
      committed,
      elections,
      transfers,
      stepDowns: this.#stepDowns,
      confChanges,
      withLearners,
      snapshots,
      reads,
      crashes,
      majorities: this.#majorities,
    }
  }

  // ---- faults ----

  #disturb(): void {
    const random = this.#random
    const { crash, blackout, restart, partition, heal, standstill, skew } = this.#group.weather
    const ids = [...this.#group.members.keys()]
    if (random.chance(crash)) {
      const member = random.pick([...this.#group.members.values()])
      if (member.isUp) this.#group.crash(member)
    }
    if (random.chance(blackout)) for (const member of this.#group.up()) this.#group.crash(member)
    for (const member of this.#group.members.values()) {
      if (!member.isUp && random.chance(restart)) this.#group.start(member)
    }
    if (random.chance(partition)) this.#cut(ids)
    if (random.chance(heal)) this.#group.network.heal()
    if (random.chance(standstill)) {
      const leader = this.#group.leader()
      const id = leader !== undefined && random.chance(70) ? leader.id : random.pick(ids)
      this.#group.note(`${id} stands still`)
      this.#group.paused.set(id, this.#group.round + random.between(5, 60))
    }
    if (random.chance(skew)) this.#skew(random.pick(ids))
    this.#disturbDisks(ids)
  }

  /** Half of the faults end in a crash, when the member is furthest ahead of its disk. */
  #disturbDisks(ids: readonly bigint[]): void {
    const random = this.#random
    const { diskFaults, members, options, round, weather } = this.#group
    for (const [id, { until }] of diskFaults) {
      if (until > round) continue
      diskFaults.delete(id)
      const member = members.get(id)!
      if (member.isUp && random.chance(50)) this.#group.crash(member)
    }
    if (!random.chance(weather.diskFault)) return
    const [id, kind] = [random.pick(ids), random.pick(['stalled', 'full'] as const)]
    this.#group.note(`the disk of ${id} is ${kind}`)
    diskFaults.set(id, { kind, until: round + options.electionTicks * random.between(3, 8) })
  }

  #cut(ids: readonly bigint[]): void {
    const random = this.#random
    const network = this.#group.network
    const leader = this.#group.leader()
    const isFocus = this.#focus === 'minorities'
    if (isFocus) network.heal()
    const kind = isFocus ? 'leader' : random.pick(['halves', 'halves', 'ring', 'leader', 'link'] as const)
    if (kind === 'leader' && leader !== undefined) {
      // A follower that stays with a deposed leader goes on sending it reads.
      const group = isFocus ? [leader.id, random.pick(ids)] : [leader.id]
      this.#group.note(`partition of leader ${group.join(' with ')}`)
      network.partition(
        group,
        ids.filter((id) => !group.includes(id)),
      )
    } else if (kind === 'ring') {
      // Each member reaches its neighbours, no two members the same ones.
      this.#group.note('partition into a ring')
      const distance = (a: number, b: number): number =>
        Math.min(Math.abs(a - b), ids.length - Math.abs(a - b))
      ids.forEach((from, a) =>
        ids.forEach((to, b) => {
          if (distance(a, b) > 1) network.cut(from, to)
        }),
      )
    } else if (kind === 'link') {
      const [from, to] = [random.pick(ids), random.pick(ids)]
      this.#group.note(`${from} does not reach ${to}`)
      network.cut(from, to)
    } else {
      const group = ids.filter(() => random.chance(50))
      const others = ids.filter((id) => !group.includes(id))
      this.#group.note(`partition of ${group.join(' ')} from ${others.join(' ')}`)
      network.partition(group, others)
    }
  }

  #skew(id: bigint): void {
    const member = this.#group.members.get(id)!
    if (this.#random.chance(50)) {
      this.#group.clockSpeeds.delete(id)
      return
    }
    this.#group.note(`the clock of ${id} jumps`)
    for (let ticks = this.#random.between(1, 25); ticks > 0 && member.isUp; ticks--) {
      this.#group.act(member, () => member.raft.tick())
    }
  }

  // ---- workload ----

  #use(): void {
    const random = this.#random
    const up = this.#group.up()
    if (up.length === 0) return
    const { propose, read, snapshot, confChange, transfer } = this.#group.weather
    const some = (percent: number, action: (member: SimMember) => void): void => {
      if (!random.chance(percent)) return
      const member = random.pick(up)
      if (member.isUp && !this.#group.isPaused(member.id)) this.#group.act(member, () => action(member))
    }
    some(propose, (member) => this.#propose(member))
    some(read, (member) => member.read())
    some(snapshot, (member) => member.takeSnapshot(random.pick([0, 2, 10])))
    some(confChange, (member) => this.#proposeConfChange(member))
    some(transfer, () => {
      const leader = this.#group.leader()
      const transferee = random.pick([...this.#group.members.keys()])
      if (leader !== undefined) this.#group.act(leader, () => leader.raft.transferLeadership(transferee))
    })
    for (const [id, until] of this.#group.paused) {
      // Those who waited for it come first.
      const member = this.#group.members.get(id)!
      if (until === this.#group.round && member.isUp) this.#group.act(member, () => member.read())
    }
    some(transfer / 2, (member) => member.raft.campaign())
    some(transfer / 4, (member) =>
      member.raft.transferLeadership(random.pick([...this.#group.members.keys()])),
    )
    some(transfer / 4, () => this.#stepDown())
    some(transfer / 2, (member) => (member.raft.isReluctant = random.chance(30)))
    some(5, (member) => member.raft.postponeQuorumCheck())
    for (const member of up) this.#missLeader(member)
  }

  /** The successor is any other member, even a learner or a removed one, or none. */
  #stepDown(): void {
    const leader = this.#group.leader()
    if (leader === undefined) return
    const others = [...this.#group.members.keys()].filter((id) => id !== leader.id)
    const successor = this.#random.pick([NONE, ...others])
    this.#group.note(`${leader.id} steps down for ${successor}`)
    this.#stepDowns++
    this.#group.act(leader, () => {
      leader.raft.isReluctant = this.#random.chance(50)
      leader.raft.stepDown(successor)
    })
  }

  /** A member notices, after some delay, that its leader has exited. Occasionally it is a false alarm. */
  #missLeader(member: SimMember): void {
    if (!member.isUp || this.#group.isPaused(member.id)) return
    const { leader } = member.raft
    const hasEnded = this.#group.members.get(leader)?.isUp === false
    if (this.#random.chance(hasEnded ? 30 : 0.3))
      this.#group.act(member, () => member.raft.reportGone(leader))
  }

  #propose(member: SimMember): void {
    const text = `${this.#seed}.${this.#proposals++}`
    const data = Uint8Array.from({ length: text.length + this.#random.below(40) }, (_, at) => {
      return at < text.length ? text.charCodeAt(at) : at
    })
    member.raft.propose([newEntry(EntryType.EntryNormal, data)])
  }

  #proposeConfChange(member: SimMember): void {
    const random = this.#random
    const type = random.pick([
      ConfChangeType.ConfChangeAddNode,
      ConfChangeType.ConfChangeAddNode,
      ConfChangeType.ConfChangeAddLearnerNode,
      ConfChangeType.ConfChangeRemoveNode,
      ConfChangeType.ConfChangeUpdateNode,
    ])
    // Of several changes in one batch, the leader must ignore all but the first.
    const changes = Array.from({ length: random.pick([1, 1, 1, 2]) }, () => ({
      type,
      nodeId: BigInt(random.between(1, MEMBERS_MAX)),
    }))
    for (const { nodeId } of changes) this.#ensureMember(nodeId)
    this.#group.note(`${member.id} proposes change ${type} of ${changes.map(({ nodeId }) => nodeId).join()}`)
    member.raft.propose(changes.map(entryOfChange))
  }

  /** Starts a joining member with empty storage. */
  #ensureMember(id: bigint): void {
    if (!this.#group.members.has(id)) this.#group.start(this.#group.addMember(id))
  }

  // ---- recovery ----

  /** Stops the faults. A majority must elect a leader on its own, and then all members must catch up. */
  *#recover(): Generator<undefined> {
    this.#group.note('recovery')
    this.#group.isRecovering = true
    Object.assign(this.#group.network.options, calm)
    this.#group.network.heal()
    this.#group.paused.clear()
    this.#group.diskFaults.clear()
    for (const member of this.#group.members.values()) if (!member.isUp) this.#group.start(member)
    // Without pre-vote, the others' hopeless campaigns raise the term, and so keep restarting a reluctant member's timer.
    if (!this.#group.options.preVote) for (const { raft } of this.#group.up()) raft.isReluctant = false
    this.#group.network.clear()
    for (let rounds = 0; rounds < ROUNDS_TO_CALM_DOWN; rounds++) yield* this.#calmRound()
    if (!this.#canRecover()) return
    const majority = someMajority(this.#latestMembers(), this.#random)
    if (majority !== undefined) {
      const ids = majority.map(({ id }) => id)
      this.#group.note(`${ids.join(' ')} alone`)
      const others = [...this.#group.members.keys()].filter((id) => !ids.includes(id))
      for (const a of ids) {
        for (const b of others) {
          this.#group.network.cut(a, b)
          this.#group.network.cut(b, a)
        }
      }
      this.#majorities++
      yield* this.#settle(majority)
      this.#group.network.heal()
    }
    yield* this.#settle()
  }

  /** Whether the surviving members have a quorum. */
  #canRecover(): boolean {
    if (this.#group.damaged.size === 0) return true
    const isUp = (id: bigint): boolean => this.#group.members.get(id)?.isUp === true
    const members = this.#group.up().filter(({ raft }) => raft.membership.voters.length > 0)
    return members.length > 0 && members.every(({ raft }) => raft.membership.isQuorum(isUp))
  }

  /** @param alone the members that must converge without the others. Default: all. */
  *#settle(alone?: readonly SimMember[]): Generator<undefined> {
    let goal = 0
    for (let rounds = 0; rounds < ROUNDS_TO_SETTLE_MAX; rounds++) {
      if (alone === undefined) this.#startAndStop()
      yield* this.#calmRound()
      // A pending configuration change may need a member that is permanently down.
      if (!this.#canRecover()) return
      const leader = this.#group.leader(alone)
      if (leader === undefined) continue
      if (goal === 0) {
        // The next committed entry proves progress after the faults have stopped.
        if (leader.raft.propose([newEntry(EntryType.EntryNormal, Uint8Array.of(1))]))
          goal = leader.raft.log.lastIndex
        continue
      }
      // A proposal that was still in flight may have removed some of them.
      const members = this.#latestMembers().filter((member) => alone?.includes(member) ?? true)
      if (hasConverged(members, goal)) return
      // A leader that was elected in between may have lost the entry.
      if (rounds % 50 === 49) goal = 0
    }
    throw new Violation(`no recovery within ${ROUNDS_TO_SETTLE_MAX} rounds: ${this.#describe()}`)
  }

  *#calmRound(): Generator<undefined> {
    this.#group.runCalmRound()
    yield
  }

  /**
   * Starts all members. A removed one stops only when the others know of its removal, because they may need its vote.
   */
  #startAndStop(): void {
    const latest = this.#latestMembers()
    const applied = Math.max(...latest.map((member) => member.applied))
    const isKnown = latest.every((member) => member.isUp && member.applied === applied)
    for (const member of this.#group.members.values()) {
      if (latest.includes(member) || !isKnown) {
        if (!member.isUp) this.#group.start(member)
      } else if (member.isUp) {
        this.#group.note(`${member.id} is gone`)
        member.crash()
      }
    }
  }

  /** The members of the newest configuration that any member has applied, except those permanently down. */
  #latestMembers(): SimMember[] {
    let latest: SimMember | undefined
    for (const member of this.#group.members.values()) {
      if (latest === undefined || member.applied > latest.applied) latest = member
    }
    const state = latest?.confState
    const ids =
      state === undefined || state.voters.length === 0
        ? this.#group.founders
        : [...state.voters, ...state.learners]
    return ids.filter((id) => !this.#group.damaged.has(id)).map((id) => this.#group.members.get(id)!)
  }

  #describe(): string {
    return [...this.#group.members.values()]
      .map((member) => {
        const state = member.isUp
          ? `${member.raft.role} term ${member.raft.term} ${describeLog(member.raft.log)}`
          : 'down'
        return `${member.id}: ${state}, applied ${member.applied}, ${describeConfState(member.confState)}`
      })
      .join('; ')
  }
}

function hasConverged(members: readonly SimMember[], goal: number): boolean {
  const [first] = members
  return (
    first !== undefined &&
    first.applied >= goal &&
    members.every(({ isUp, applied, digest }) => {
      return isUp && applied === first.applied && digest === first.digest
    })
  )
}

function replaceInfinity(_: string, value: unknown): unknown {
  return value === Infinity ? 'none' : value
}
