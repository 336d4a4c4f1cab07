/** The states of a `RaftProcess`, as a graph that is built on demand. Many states of a group share each of them. */
import type { Entry, Message } from '@etcd-ts/raft'
import type { StoreWrite } from '@etcd-ts/raft/simulation'
import { intern } from './intern.ts'
import { type Input, type Output, RaftProcess, messageKey } from './raft-process.ts'
import { type WalState, writeKey } from './wal-state.ts'

export interface Transition extends Output {
  readonly next: RaftState
}

const states = new Map<string, RaftState>()
/** Equal messages and writes are one object, so that they can be keys of a map. */
const messages = new Map<string, Message>()
const writes = new Map<string, StoreWrite>()

export class RaftState {
  readonly id = states.size
  readonly term: number
  readonly isLeader: boolean
  readonly committed: number
  readonly firstIndex: number
  readonly entries: readonly Entry[]
  /** On a leader, the match index of each member, at its id minus one. */
  readonly matches: number[] = []
  readonly awaitsSync: boolean
  /** A process cannot be copied, so this makes another one in this state by repeating its inputs. */
  readonly #replay: () => RaftProcess
  readonly #transitions = new Map<Input, Transition>()

  private constructor({ raft, awaitsSync }: RaftProcess, replay: () => RaftProcess) {
    const { log, term, role } = raft
    this.term = term
    this.isLeader = role === 'leader'
    this.committed = log.committed
    this.firstIndex = log.firstIndex
    this.entries = log.read(log.firstIndex, log.lastIndex)
    for (const [id, match] of raft.matchIndexes()) this.matches[Number(id) - 1] = match
    this.awaitsSync = awaitsSync
    this.#replay = replay
  }

  /** The state of a new process, whose first input must be `start`. */
  static open(id: bigint, wal: WalState, preVote: boolean): RaftState {
    const open = (): RaftProcess => new RaftProcess(id, wal.durable, preVote)
    return intern(states, `${id} ${wal.id} ${preVote}`, () => new RaftState(open(), open))
  }

  entryAt(index: number): Entry | undefined {
    return this.entries[index - this.firstIndex]
  }

  after(input: Input): Transition {
    return intern(this.#transitions, input, () => {
      const process = this.#replay()
      const output = process.step(input)
      return {
        next: intern(states, process.key, () => new RaftState(process, this.#replayWith(input))),
        sent: output.sent.map(({ message, claim }) => ({
          message: intern(messages, messageKey(message), () => message),
          claim,
        })),
        writes: output.writes.map((write) => intern(writes, writeKey(write), () => write)),
      }
    })
  }

  #replayWith(input: Input): () => RaftProcess {
    return () => {
      const process = this.#replay()
      process.step(input)
      return process
    }
  }
}
