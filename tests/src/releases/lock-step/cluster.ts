import { raftpb } from '@etcd-ts/api'
import { SeededRandom } from '@etcd-ts/testkit'
import type { ConfChange, ConfState, Entry, Options } from './core.ts'
import type { Coverage } from './coverage.ts'
import { VOTERS_MAX } from './disk.ts'
import { Member } from './member.ts'
import { Network } from './network.ts'
import type { Cores } from './pair.ts'
import { type Phase, calm } from './phase.ts'

const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode } = raftpb.ConfChangeType
const LEARNERS_MAX = 2

export function changeEntry(type: ConfChange['type'], nodeId: bigint): Entry {
  const data = new Uint8Array(raftpb.ConfChange.encode(raftpb.ConfChange.create({ type, nodeId })))
  return { type: raftpb.EntryType.EntryConfChange, term: 0, index: 0, data }
}

/** The members of one seed, with their settings. */
export class Cluster {
  step = 0
  phase: Phase = calm
  hasLostEntries = false
  readonly cores: Cores
  readonly coverage: Coverage
  readonly random: SeededRandom
  readonly network: Network = new Network(this)
  readonly running: Member[] = []
  readonly stopped: Member[] = []
  readonly removed = new Set<bigint>()
  readonly #ids = new Set<bigint>()
  readonly #verdicts = new Map<number, boolean>()
  readonly #settings: Pick<Options, 'electionTicks' | 'limits'> & { preVotes: boolean[]; etcdShare: number }

  constructor(seed: number, cores: Cores, coverage: Coverage) {
    this.cores = cores
    this.coverage = coverage
    const random = (this.random = new SeededRandom(seed))
    const messageBytes = random.pick([1, 30, 100, 400, 128 * 1024])
    this.#settings = {
      electionTicks: random.pick([3, 4, 5, 6, 10]),
      preVotes: random.pick([[true], [true], [false], [true, false]]),
      etcdShare: random.pick([0, 0, 0.4]),
      limits: {
        messageBytes,
        inflightMessages: random.pick([1, 2, 4, 512]),
        inflightBytes: messageBytes + random.pick([0, 40, 300, 2 ** 24]),
        catchUpBytes: random.pick([1, 520, 1100, 3000, 2 ** 23]),
        unappliedBytes: random.pick([20, 300, 2 ** 30, 2 ** 30]),
      },
    }
    const founders = Array.from({ length: random.pick([1, 2, 3, 3, 3, 4, 5]) }, () => this.#newId())
    const entries = founders.map((id, at) => ({
      ...changeEntry(ConfChangeAddNode, id),
      term: 1,
      index: at + 1,
    }))
    for (const { index } of entries) this.#verdicts.set(index, true)
    for (const id of founders) this.#join(id, entries)
  }

  /** In no order, since ids break ties. */
  unusedId(): bigint {
    const id = BigInt(this.random.between(1, 99))
    return this.#ids.has(id) ? this.unusedId() : id
  }

  /** Validates a committed change as the server does. The first member to apply it decides for all. */
  admits(index: number, change: ConfChange, state: ConfState): boolean {
    if (!this.#verdicts.has(index)) {
      const outcome = this.#decide(change, state)
      this.coverage.count(`${outcome ?? 'rejected'} change`)
      this.#verdicts.set(index, outcome !== undefined)
    }
    return this.#verdicts.get(index)!
  }

  #decide({ type, nodeId }: ConfChange, { voters, learners }: ConfState): string | undefined {
    const isLearner = learners.includes(nodeId)
    if (type === ConfChangeAddNode || type === ConfChangeAddLearnerNode) {
      const isVoter = type === ConfChangeAddNode
      if (isVoter ? voters.length === VOTERS_MAX : learners.length === LEARNERS_MAX) return undefined
      if (isVoter && isLearner) return 'promote'
      if (this.#ids.has(nodeId)) return undefined
      this.#ids.add(nodeId)
      this.#join(nodeId, [])
      return isVoter ? 'voter' : 'learner'
    }
    if (!isLearner && !voters.includes(nodeId)) return undefined
    if (type !== ConfChangeRemoveNode) return 'update'
    if (!isLearner && voters.length === 1) return undefined
    this.removed.add(nodeId)
    const isLeader = this.running.some(({ id, pair }) => id === nodeId && pair.state.role === 'leader')
    return isLeader ? 'remove leader' : 'remove'
  }

  #newId(): bigint {
    const id = this.unusedId()
    this.#ids.add(id)
    return id
  }

  #join(id: bigint, entries: Entry[]): void {
    const { random } = this
    const { electionTicks, limits, preVotes, etcdShare } = this.#settings
    if (random.chance(etcdShare)) this.network.likeEtcd.add(id)
    const salt = random.uint32()
    const options: Options = {
      id,
      electionTicks,
      electionTimeoutMs: random.pick([0, 500, 1000, 1000, 1000, 2000]),
      preVote: random.pick(preVotes),
      limits,
      // Independent of how often a core draws within a step.
      random: { below: (bound) => new SeededRandom(salt + this.step).below(bound) },
    }
    const hardState = { term: entries.length > 0 ? 1 : 0, vote: 0n, commit: entries.length }
    this.running.push(new Member(this, options, { hardState, snapshot: undefined, entries }))
  }
}
