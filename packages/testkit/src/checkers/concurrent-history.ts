import type { KvCall, KvError, KvResult, TxnOperationResult } from '../model/kv-types.ts'
import type { TimedOperation } from './linearizability.ts'
import { type RegisterInput, type RegisterOutput } from './register.ts'
import { CompareResult, CompareTarget } from '../model/kv-types.ts'

/** What the client knows about the outcome of a call. */
export type Outcome =
  | { readonly kind: 'answered'; readonly answer: KvResult }
  /** The call did not take effect and never will. */
  | { readonly kind: 'refused'; readonly error: KvError }
  /** The call may have taken effect, may do so later, or may never. */
  | { readonly kind: 'unknown'; readonly error: KvError | undefined }

export interface HistoryCall {
  readonly client: string
  /** Identifies one uninterrupted connection to one member. */
  readonly connection: string
  readonly call: KvCall
  /** Positions in the total order of invocations and responses. `ended` is infinite while the outcome is unknown. */
  readonly begun: number
  readonly ended: number
  /** Only for error messages. */
  readonly begunMs: number
  readonly endedMs: number
  readonly outcome: Outcome
}

const UNAVAILABLE = 14
/**
 * The gRPC codes InvalidArgument, NotFound, AlreadyExists, PermissionDenied, ResourceExhausted, FailedPrecondition,
 * OutOfRange, Unimplemented and Unauthenticated.
 */
const REFUSALS: readonly number[] = [3, 5, 6, 7, 8, 9, 11, 12, 16]

/** Whether an error proves that the call had no effect: the server rejected it, or the client never sent it. */
export function isRefusal({ code, message }: KvError): boolean {
  return REFUSALS.includes(code) || (code === UNAVAILABLE && message.startsWith('No connection established'))
}

/** The calls of a cluster's clients and their responses, in real-time order. */
export class ConcurrentHistory {
  readonly calls: HistoryCall[] = []
  #moment = 0

  /** Records the invocation of a call. The returned function records its outcome. */
  begin(
    client: string,
    connection: string,
    call: KvCall,
  ): (answer: KvResult | KvError | undefined) => HistoryCall {
    const entry: { -readonly [Name in keyof HistoryCall]: HistoryCall[Name] } = {
      client,
      connection,
      call,
      begun: this.#moment++,
      ended: Infinity,
      begunMs: performance.now(),
      endedMs: Infinity,
      outcome: { kind: 'unknown', error: undefined },
    }
    this.calls.push(entry)
    return (answer) => {
      entry.outcome = outcomeOf(answer)
      if (entry.outcome.kind !== 'unknown') entry.ended = this.#moment++
      entry.endedMs = performance.now()
      return entry
    }
  }

  get counts(): { answered: number; refused: number; unknown: number } {
    const counts = { answered: 0, refused: 0, unknown: 0 }
    for (const { outcome } of this.calls) counts[outcome.kind] += 1
    return counts
  }
}

function outcomeOf(answer: KvResult | KvError | undefined): Outcome {
  if (answer === undefined) return { kind: 'unknown', error: undefined }
  if (answer.kind !== 'error') return { kind: 'answered', answer }
  return isRefusal(answer) ? { kind: 'refused', error: answer } : { kind: 'unknown', error: answer }
}

/** Whether a response reports a change to the store. */
export function changesStore(result: KvResult | TxnOperationResult): boolean {
  switch (result.kind) {
    case 'put':
      return true
    case 'deleteRange':
      return result.deleted > 0
    case 'txn':
      return result.responses.some(changesStore)
    default:
      return false
  }
}

/**
 * Converts single-key calls to register operations, ignoring revisions. It accepts linearizable reads, puts, deletes,
 * and txns that put if the key has a given value (or version 0, for an absent key) and read otherwise. Serializable
 * reads may be stale, so they are omitted.
 *
 * @throws on any other call
 */
export function registerOperations(
  calls: readonly HistoryCall[],
): Map<string, TimedOperation<RegisterInput, RegisterOutput>[]> {
  const registers = new Map<string, TimedOperation<RegisterInput, RegisterOutput>[]>()
  for (const { call, begun, ended, outcome } of calls) {
    if (outcome.kind === 'refused' || (call.kind === 'range' && call.serializable)) continue
    const { key, input } = registerInput(call)
    const output = outcome.kind === 'answered' ? registerOutput(outcome.answer) : undefined
    const operation = { input, output, begun, ended }
    const list = registers.get(key)
    if (list === undefined) registers.set(key, [operation])
    else list.push(operation)
  }
  return registers
}

/** A txn that puts `value` if `key` holds `expected` (undefined: if the key is absent), and otherwise reads the key. */
export function compareAndSet(key: string, expected: string | undefined, value: string): KvCall {
  const result = CompareResult.equal
  return {
    kind: 'txn',
    compare: [
      expected === undefined
        ? { key, result, target: CompareTarget.version, number: 0n }
        : { key, result, target: CompareTarget.value, value: expected },
    ],
    success: [{ kind: 'put', key, value }],
    failure: [{ kind: 'range', key }],
  }
}

function registerInput(call: KvCall): { key: string; input: RegisterInput } {
  switch (call.kind) {
    case 'range':
      if (call.rangeEnd === undefined) return { key: call.key, input: { kind: 'read' } }
      break
    case 'put':
      return { key: call.key, input: { kind: 'put', value: call.value ?? '' } }
    case 'deleteRange':
      if (call.rangeEnd === undefined) return { key: call.key, input: { kind: 'delete' } }
      break
    case 'txn': {
      const [compare] = call.compare
      const [put] = call.success
      if (compare === undefined || put?.kind !== 'put' || put.key !== compare.key) break
      const expected = compare.target === CompareTarget.value ? compare.value : undefined
      return { key: put.key, input: { kind: 'cas', expected, value: put.value ?? '' } }
    }
    case 'compact':
  }
  throw new TypeError(`a ${call.kind} that is not of one key`)
}

function registerOutput(answer: KvResult): RegisterOutput {
  switch (answer.kind) {
    case 'range':
      return { kind: 'read', value: answer.kvs[0]?.value }
    case 'put':
      return { kind: 'put' }
    case 'deleteRange':
      return { kind: 'delete', deleted: answer.deleted > 0 }
    case 'txn': {
      if (answer.succeeded) return { kind: 'cas', succeeded: true }
      const [found] = answer.responses
      return {
        kind: 'cas',
        succeeded: false,
        value: found?.kind === 'range' ? found.kvs[0]?.value : undefined,
      }
    }
    case 'compact':
      throw new TypeError('a compaction is not an operation on a register')
  }
}
