import { raftpb } from '@etcd-ts/api'
import { show } from '../base/show.ts'
import type { Requester } from '../model/auth-model.ts'
import { ServiceModel } from '../model/service-model.ts'
import type { ServiceAnswer, ServiceCall } from '../model/service-types.ts'
import { loggedRequest } from '../model/service-wire.ts'
import { HistoryError } from './history-error.ts'
import { type StoreRevision, newestRevision } from './revision-order.ts'

export interface LogEntry {
  readonly index: number
  readonly term: number
  readonly type: number
  readonly data?: Uint8Array | undefined
}

/** A log entry that carries a request, and the model's response to it. */
export interface Step {
  readonly index: number
  /** When the first member started to apply the entry. */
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
  /** In log order. */
  readonly steps: Step[] = []
  /** The changes of each revision. */
  readonly revisions: StoreRevision[] = []
  readonly #entries: LogEntry[] = []
  /** The state after each index. States are immutable, so an entry without effect shares its predecessor's. */
  readonly #states = [new ServiceModel()]
  readonly #callOf: (text: string) => ServiceCall | undefined
  readonly #isVersion34: boolean

  /**
   * @param callOf looks up a client's call by its `requestText`
   * @param isVersion34 whether to apply entries as etcd 3.4 does
   */
  constructor(callOf: (text: string) => ServiceCall | undefined, isVersion34: boolean) {
    this.#isVersion34 = isVersion34
    this.#callOf = callOf
  }

  get lastIndex(): number {
    return this.#entries.length
  }

  /** The state after an entry. Clone it before modifying it. */
  stateAt(index: number): ServiceModel {
    const state = this.#states[index]
    if (state === undefined) throw new HistoryError(`a member is at entry ${index}, which nobody has applied`)
    return state
  }

  /** The distinct states from the one after entry `index` to the newest. */
  statesFrom(index: number): ServiceModel[] {
    return [...new Set(this.#states.slice(index))]
  }

  /**
   * Records an entry that a member is about to apply.
   * @throws HistoryError if another member applied a different entry at that index
   */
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
