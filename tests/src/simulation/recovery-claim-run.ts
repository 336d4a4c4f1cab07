// Real Raft members change their voters while they apply late, lose messages and crash. After each step, any of them
// may be the survivors, and the plan of their recovery must not vouch for a state that lacks an acknowledged write.
import { raftpb } from '@etcd-ts/api'
import { type Member, type Survey, dataPaths, memberJson, planRecovery } from '@etcd-ts/data-dir'
import {
  CHANGE_OVERRUN_MAX,
  type ConfState,
  ConfChangeType,
  type Entry,
  EntryType,
  type LogPosition,
  type Message,
  Raft,
  RaftLog,
  emptyConfState,
  newEntry,
} from '@etcd-ts/raft'
import { SimRandom, applyWrite, emptyState, holdsEntry } from '@etcd-ts/raft/simulation'

const IDS = [1n, 2n, 3n, 4n, 5n]
const STEPS = 400
const FOUNDING = { index: 1, term: 1 }
const WRITE = newEntry(EntryType.EntryNormal, Uint8Array.of(1))
const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode } = ConfChangeType
const limits = {
  messageBytes: Infinity,
  inflightMessages: Infinity,
  inflightBytes: Infinity,
  catchUpBytes: Infinity,
  unappliedBytes: Infinity,
}

const memberOf = (id: bigint, isLearner: boolean): Member => {
  return { id, name: `m${id}`, peerUrls: [], clientUrls: [], isLearner }
}

class Node {
  readonly id: bigint
  readonly disk = emptyState()
  raft!: Raft
  batch: readonly Entry[] = []
  isApplyStalled = false
  isCutOff = false
  /** Where its surveyed history starts. Raft keeps the whole log, so that no snapshot has to be sent. */
  snapshot: { readonly start: LogPosition; readonly confState: ConfState }
  readonly #founders: ConfState
  readonly #random: SimRandom

  constructor(id: bigint, founders: ConfState, random: SimRandom) {
    this.id = id
    this.#founders = founders
    this.#random = random
    this.snapshot = { start: FOUNDING, confState: founders }
    this.disk.hardState = { term: 1, vote: 0n, commit: 1 }
    this.restart()
  }

  get applied(): LogPosition {
    const { log } = this.raft
    return { index: log.applied, term: log.termAt(log.applied)! }
  }

  restart(): void {
    const { id, disk } = this
    const options = {
      id,
      electionTicks: 5,
      electionTimeoutMs: 0,
      preVote: false,
      limits,
      random: this.#random,
    }
    const log = new RaftLog(FOUNDING, [...disk.entries])
    this.raft = new Raft(options, { hardState: disk.hardState, confState: this.#founders, log })
    this.batch = []
    this.snapshot = { start: FOUNDING, confState: this.#founders }
  }

  survey(): Survey {
    const { entries, hardState } = this.disk
    const { voters, learners } = this.raft.membership
    const { start, confState } = this.snapshot
    const changes = entries.filter(({ type, index }) => type !== EntryType.EntryNormal && index > start.index)
    return {
      paths: dataPaths(`m${this.id}`),
      log: {
        memberId: this.id,
        clusterId: 1n,
        snapshot: FOUNDING,
        last: entries.at(-1) ?? FOUNDING,
        terms: entries.filter(({ term }, i) => term !== entries[i - 1]?.term),
        history: { start, confState, changes, commit: hardState.commit },
        isIntact: true,
      },
      database: {
        path: 'db',
        applied: this.applied,
        revision: 1,
        members: [...voters, ...learners].map((id) => memberOf(id, learners.includes(id))),
        corruptIds: [],
        isDiverged: false,
      },
      faults: [],
    }
  }
}

export class RecoveryClaimRun {
  readonly #random: SimRandom
  readonly #nodes: readonly Node[]
  readonly #view: (survey: Survey) => Survey
  #network: Message[] = []
  /** The latest write that any member has applied, and so may have acknowledged. */
  #acknowledged: LogPosition | undefined

  /** @param view what the plan gets to see of a directory */
  constructor(seed: number, view = (survey: Survey): Survey => survey) {
    const random = (this.#random = new SimRandom(seed))
    const founders = { ...emptyConfState(), voters: IDS.slice(0, 1 + random.below(IDS.length)) }
    this.#nodes = IDS.map((id) => new Node(id, founders, random))
    this.#view = view
  }

  /** @returns the first false claim, if any */
  run(): string | undefined {
    for (let step = 0; step < STEPS; step++) {
      this.#step()
      for (const node of this.#nodes) this.#drive(node)
      const falseClaim = this.#check()
      if (falseClaim !== undefined) return `step ${step}: ${falseClaim}`
    }
    return undefined
  }

  #step(): void {
    const random = this.#random
    const node = this.#nodes[random.below(IDS.length)]!
    const leader = this.#nodes.find(({ raft }) => raft.role === 'leader')
    const roll = random.below(100)
    if (roll < 45) this.#deliver()
    else if (roll < 60) for (const { raft } of this.#nodes) raft.tick()
    else if (roll < 75) leader?.raft.propose([WRITE])
    else if (roll < 82) this.#proposeChange(leader, node.id)
    else if (roll < 87) node.isApplyStalled = false
    else if (roll < 95) node.isCutOff = random.chance(35)
    else if (roll < 98) node.snapshot = { start: node.applied, confState: node.raft.membership.toConfState() }
    else {
      // A crash can lose the commit index.
      node.disk.hardState = { ...node.disk.hardState, commit: 1 + random.below(node.disk.hardState.commit) }
      node.restart()
    }
  }

  #proposeChange(leader: Node | undefined, nodeId: bigint): void {
    if (leader === undefined) return
    const random = this.#random
    const { membership } = leader.raft
    if (membership.isVoter(nodeId) && membership.voters.length === 1) return
    const addition =
      !membership.has(nodeId) && random.chance(30) ? ConfChangeAddLearnerNode : ConfChangeAddNode
    const type = membership.isVoter(nodeId) ? ConfChangeRemoveNode : addition
    const member = JSON.parse(memberJson(memberOf(nodeId, type === ConfChangeAddLearnerNode))) as object
    const context = Buffer.from(JSON.stringify({ ...member, isPromote: membership.has(nodeId) }))
    const change = newEntry(EntryType.EntryConfChange, raftpb.ConfChange.encode({ type, nodeId, context }))
    const writes = Array.from({ length: random.chance(2) ? CHANGE_OVERRUN_MAX + 1 : 0 }, () => WRITE)
    leader.raft.propose([change, ...writes])
    leader.isApplyStalled = random.chance(60)
  }

  #deliver(): void {
    const nodeOf = (id: bigint): Node => this.#nodes[IDS.indexOf(id)]!
    for (const message of this.#network.splice(0))
      if (!nodeOf(message.from).isCutOff && !nodeOf(message.to).isCutOff && this.#random.chance(90))
        nodeOf(message.to).raft.receive(message)
  }

  #drive(node: Node): void {
    const { raft } = node
    for (;;) {
      if (!node.isApplyStalled && node.batch.length > 0) this.#apply(node)
      const effects = raft.takeEffects()
      if (effects === undefined) return
      const { messages, write, committed } = effects
      this.#network.push(...messages)
      if (write !== undefined) applyWrite(node.disk, write)
      if (write?.isAwaited === true) raft.synced(write.sequence)
      if (committed.length > 0) node.batch = committed
    }
  }

  #apply(node: Node): void {
    for (const entry of node.batch) {
      if (entry.data === undefined) continue
      if (entry.type !== EntryType.EntryNormal)
        node.raft.changeMembership(raftpb.ConfChange.decode(entry.data))
      else if (entry.index > (this.#acknowledged?.index ?? 0)) this.#acknowledged = entry
    }
    node.raft.applied(node.batch)
    node.batch = []
  }

  /** Recovers from each set of members that all lack the latest acknowledged write. */
  #check(): string | undefined {
    if (this.#acknowledged === undefined) return undefined
    const { index, term } = this.#acknowledged
    const behind = this.#nodes.filter(({ disk }) => !holdsEntry(disk, index, term))
    const surveys = behind.map((node) => this.#view(node.survey()))
    for (let set = 1; set < 2 ** surveys.length; set++) {
      const survivors = surveys.filter((_, i) => (set >> i) % 2 === 1)
      const { whole, needed } = planRecovery(survivors).certainty
      if (needed > 0 && whole >= needed)
        return `${survivors.map(({ paths }) => paths.dataDir).join()} vouch for a state without entry ${index}`
    }
    return undefined
  }
}
