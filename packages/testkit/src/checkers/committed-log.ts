import { raftpb } from '@etcd-ts/api'
import { show } from '../base/show.ts'
import type { Requester } from '../model/auth-model.ts'
import { ServiceModel } from '../model/service-model.ts'
import type { ServiceAnswer, ServiceCall } from '../model/service-types.ts'
import { loggedRequest } from '../model/service-wire.ts'
import { HistoryError } from './history-error.ts'
import { type StoreRevision, newestRevision } from './revision-order.ts'

/** An entry of the Raft log. */
export interface LogEntry {
  readonly index: number
  readonly term: number
  readonly type: number
  readonly data?: Uint8Array | undefined
}

/** An entry with a request, and what the model made of it. */
export interface Step {
  readonly index: number
  /** When the first member began to apply it. */
  readonly appliedMs: number
  /** The `requestText` of its request. */
  readonly text: string
  readonly call: ServiceCall
  readonly requester: Requester
  readonly answer: ServiceAnswer
}

const NO_BYTES = new Uint8Array()

/** The entries that members have applied, and the state of the model after each. */
export class CommittedLog {
  /** In the order of the log. */
  readonly steps: Step[] = []
  /** What each revision has changed. */
  readonly revisions: StoreRevision[] = []
  readonly #entries: LogEntry[] = []
  /** By index. They are never changed, and an entry without effect shares that of the one before. */
  readonly #states = [new ServiceModel()]
  readonly #callOf: (text: string) => ServiceCall | undefined
  readonly #isVersion34: boolean

  /**
   * @param callOf finds a call that a client has made by its `requestText`
   * @param isVersion34 whether entries are applied as by etcd 3.4
   */
  constructor(callOf: (text: string) => ServiceCall | undefined, isVersion34: boolean) {
    this.#isVersion34 = isVersion34
    this.#callOf = callOf
  }

  get lastIndex(): number {
    return this.#entries.length
  }

  /** The state after an entry. Only a clone of it may be changed. */
  stateAt(index: number): ServiceModel {
    const state = this.#states[index]
    if (state === undefined) throw new HistoryError(`a member is at entry ${index}, which nobody has applied`)
    return state
  }

  /** The different states from that after entry `index` to the newest. */
  statesFrom(index: number): ServiceModel[] {
    return [...new Set(this.#states.slice(index))]
  }

  /** A member is about to apply an entry. @throws HistoryError when that is another one than others have applied there */
  add(entry: LogEntry, nowMs: number): void {
    const { index, term, data = NO_BYTES } = entry
    const known = this.#entries[index - 1]
    if (known !== undefined) {
      if (known.term === term && Buffer.compare(known.data ?? NO_BYTES, data) === 0) return
      throw new HistoryError(
        `entry ${index} of term ${known.term} was applied, and is replaced in term ${term}`,
      )
    }
    const before = this.stateAt(index - 1)
    this.#entries.push({ ...entry, data: Uint8Array.from(data) })
    this.#states.push(before)
    const request =
      entry.type === raftpb.EntryType.EntryNormal && data.length > 0 ? loggedRequest(data) : undefined
    if (request === undefined) return
    const { text, requester } = request
    const call = request.call ?? this.#callOf(text)
    if (call === undefined) throw new HistoryError(`nobody has asked for entry ${index}: ${show(text)}`)
    const after = before.clone()
    const answer = after.call(call, requester, !this.#isVersion34)
    this.steps.push({ index, appliedMs: nowMs, text, call, requester, answer })
    if (answer.kind !== 'error') this.#states[index] = after
    if (after.kv.revision > before.kv.revision) this.revisions.push(newestRevision(after.kv))
  }
}
