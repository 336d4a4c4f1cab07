/** Feeds a simulated member's applied entries, resulting state and responses to a `LogHistory`. */
import { Code } from '@etcd-ts/grpc'
import type { Task } from '@etcd-ts/platform'
import type { Entry } from '@etcd-ts/raft'
import {
  HistoryError,
  type LogHistory,
  type ServiceAnswer,
  type ServiceCall,
  type TxnOperation,
  decodeServiceResult,
  encodeServiceCall,
  servicePath,
  show,
  sortedAlarms,
  sortedIds,
} from '@etcd-ts/testkit'
import type { Reply, RunningMember } from './running-member.ts'

/** Delivers a call to a member, and returns its response. @returns undefined if the member dies or stops first */
export type Send = (running: RunningMember, call: ServiceCall, user: string) => Promise<Reply | undefined>

/** Checks one run of a member, from start to exit. */
export class CheckedMember {
  readonly name: string
  readonly running: RunningMember
  readonly #history: LogHistory

  /**
   * The member must not have applied anything yet.
   *
   * @param fail receives the violations that are found while the member applies entries
   * @param applied called after each entry; may throw
   */
  constructor(
    name: string,
    running: RunningMember,
    history: LogHistory,
    fail: (error: unknown) => void,
    applied?: (entry: Entry) => void,
  ) {
    this.name = name
    this.running = running
    this.#history = history
    const check = (work: () => void): void => {
      try {
        if (!running.isOver) work()
      } catch (error) {
        fail(error)
      }
    }
    const checkState = (): void => this.checkState()
    check(checkState)
    const { applier } = running.member.parts
    const apply = applier.apply.bind(applier)
    applier.apply = function* (entries): Task<void> {
      for (const entry of entries) {
        if (running.member.parts.backend.isBacklogged())
          fail(new Error(`${name} applies entry ${entry.index} although its backend is backlogged`))
        check(() => history.applying(entry))
        yield* apply([entry])
        check(checkState)
        check(() => applied?.(entry))
      }
    }
  }

  /** The index of the last entry that the member's state reflects. */
  get index(): number {
    return this.running.member.parts.applier.consistentIndex
  }

  /** Compares the member with the model. No entry may be partially applied. @throws HistoryError */
  checkState(): void {
    const { store, lessor, alarms, authStore } = this.running.member.parts
    this.#history.applied(this.name, this.index, {
      revision: store.revision,
      compactRevision: store.compactedRevision,
      leases: sortedIds(lessor.list().map(({ id }) => id)),
      alarms: sortedAlarms(alarms.list().map(({ alarm, memberID }) => ({ type: alarm, memberId: memberID }))),
      isAuthEnabled: authStore.isEnabled,
      authRevision: authStore.revision,
    })
  }

  /**
   * Sends a request, and checks the response.
   * @returns undefined if the member dies or stops first
   * @throws HistoryError
   */
  async call(call: ServiceCall, user = 'root', send?: Send): Promise<ServiceAnswer | undefined> {
    const answered = this.#history.begin(call, user, this.index)
    const answer = await ask(this.running, call, user, send)
    try {
      if (answer !== undefined) answered(answer)
    } catch (error) {
      throw error instanceof HistoryError ? new HistoryError(`${this.name}: ${error.message}`) : error
    }
    return answer
  }

  /** Checks the key index of the member, all its keys, and the hash of their history. @throws HistoryError */
  async readAll(): Promise<void> {
    this.running.member.store.checkInvariants()
    await this.call({ kind: 'range', key: '\0', rangeEnd: '\0', serializable: true })
    // Learners do not serve HashKV.
    const answered = this.#history.begin({ kind: 'hashKv' }, 'root', this.index)
    const hashed = await this.running.member.store.hashKv(0n).catch((error: unknown) => {
      if (!this.running.isOver && !this.running.hasGivenUp) throw error
    })
    if (hashed === undefined || this.running.isOver) return
    answered({
      kind: 'hash',
      hash: hashed.hash,
      revision: hashed.revision,
      compactRevision: hashed.compactRevision,
    })
  }
}

/**
 * Sends a request.
 * @returns undefined if the member dies or stops first
 */
export async function ask(
  running: RunningMember,
  call: ServiceCall,
  user = 'root',
  send = sendDirectly,
): Promise<ServiceAnswer | undefined> {
  const reply = await send(running, call, user)
  if (reply === undefined) return undefined
  const { status, bytes, isLate } = reply
  if (status.code !== Code.Ok) return { kind: 'error', code: status.code, message: status.message }
  if (isLate && needsLog(call)) throw new Error(`${show(call)} was answered after the member had given up`)
  return decodeServiceResult(call, bytes)
}

const sendDirectly: Send = (running, call, user) => {
  const [path, request] = [servicePath(call), encodeServiceCall(call)]
  const isStream = call.kind === 'rangeStream' || call.kind === 'leaseKeepAlive'
  return isStream ? readStream(running, path, request, user) : running.call(path, request, user)
}

/** Sends one request, and reads the response stream to its end. */
function readStream(
  running: RunningMember,
  path: string,
  request: Uint8Array,
  user: string,
): Promise<Reply | undefined> {
  return new Promise((resolve) => {
    const messages: Uint8Array[] = []
    const ended: Parameters<RunningMember['open']>[2] = (status) => {
      const isNothing = status === undefined || running.isOver || running.hasGivenUp
      resolve(isNothing ? undefined : { status, bytes: Buffer.concat(messages), isLate: false })
    }
    const stream = running.open(path, (message) => messages.push(message), ended, user)
    stream.send(request)
    stream.halfClose()
  })
}

/** Whether the response depends on the member's log. Reading local state or waiting for rows to be removed does not. */
function needsLog(call: ServiceCall | TxnOperation): boolean {
  if (call.kind === 'txn') return [...call.success, ...call.failure].some(needsLog)
  if (call.kind === 'compact') return call.physical !== true
  if (call.kind === 'range') return call.serializable !== true
  return !['hashKv', 'status', 'defragment'].includes(call.kind)
}
