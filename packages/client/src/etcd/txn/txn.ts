/** Executes declarative transactions. */
import type { etcdserverpb } from '@etcd-ts/api'
import type { CallOptions } from '../../core/caller.ts'
import type { Limits } from '../calls.ts'
import type { Entry } from '../entry.ts'
import { EtcdError } from '../errors.ts'
import { afterWrite } from '../invalid-value.ts'
import { isKeys, type Key, type Keys } from '../keys.ts'
import {
  deleteResult,
  entriesOf,
  found,
  type Found,
  getRequest,
  listRequest,
  putRequest,
  putResult,
} from '../requests.ts'
import type { Scope, Keyspace } from '../keyspace.ts'
import { comparesOf } from './txn-conditions.ts'
import type { Claim, Condition, Step, Txn, TxnResult } from './txn-types.ts'

type WireStep = etcdserverpb.RequestOpInit

/**
 * @param holding a claim in addition to those in `spec`
 * @throws EtcdError `lost` if one of them is no longer held
 */
export async function txn<Read, Written, const Request extends Txn<Written>>(
  { calls, space }: Scope<Read, Written>,
  spec: Request,
  limits?: Limits,
  holding?: Claim,
): Promise<TxnResult<Read, Request>> {
  const fence = fenceOf(spec, holding === undefined ? [] : [{ holding }])
  const isFenced = fence.length > 0
  // Nested, because `else` must not run either once a claim is lost.
  const request = txnRequest(space, isFenced ? { if: fence, do: [{ txn: spec }] } : spec)
  const attempt = (options: CallOptions) => calls.core.kv.txn(request, options)
  const responseToSpec = (response: etcdserverpb.TxnResponse) => (isFenced ? nestedIn(response) : response)
  const response = onlyReads(stepsOf(spec))
    ? await calls.repeatable(limits, attempt)
    : invalidatesItsCondition(spec) && onlyReads(spec.else ?? [])
      ? await calls.conditional(limits, attempt, (response) => responseToSpec(response)?.succeeded === true)
      : await calls.once(limits, attempt)
  const own = responseToSpec(response)
  if (own === undefined) throw new EtcdError('lost', 'the claim in `holding` was lost')
  // The result types depend on the step types in a way that the compiler cannot verify here.
  const decode = () => txnResult(space, spec, own, response.header!.revision) as TxnResult<Read, Request>
  return onlyReads((own.succeeded ? spec.do : spec.else) ?? []) ? decode() : afterWrite(decode)
}

function stepsOf(spec: Txn<unknown>): readonly Step<unknown>[] {
  return [...(spec.do ?? []), ...(spec.else ?? [])]
}

/** Appends a condition to `fence` for each `holding` of a transaction, at any depth. */
function fenceOf(spec: Txn<unknown>, fence: Condition<never>[]): readonly Condition<never>[] {
  if (spec.holding !== undefined) fence.push({ holding: spec.holding })
  for (const step of stepsOf(spec)) if ('txn' in step) fenceOf(step.txn, fence)
  return fence
}

/** The response to the transaction inside a fence; undefined if the fence did not hold. */
function nestedIn({ responses }: etcdserverpb.TxnResponse): etcdserverpb.TxnResponse | undefined {
  const response = responses[0]?.response
  return response?.case === 'responseTxn' ? response.value : undefined
}

function onlyReads(steps: readonly Step<unknown>[]): boolean {
  return steps.every((step) =>
    'txn' in step ? onlyReads(stepsOf(step.txn)) : !('put' in step || 'delete' in step),
  )
}

/**
 * Whether `do` modifies a key that `if` requires to be unchanged. Such a transaction can succeed only once, so it is
 * safe to retry, unless `else` writes too.
 */
function invalidatesItsCondition(spec: Txn<unknown>): boolean {
  return (spec.if ?? []).some((condition) => {
    if (!('key' in condition)) return false
    const { key, exists, revision } = condition
    return (spec.do ?? []).some((step) => {
      if ('put' in step) return step.put === key && (exists === false || revision !== undefined)
      return 'delete' in step && step.delete === key && (exists === true || (revision ?? 0) > 0)
    })
  })
}

/**
 * The condition of a read-modify-write. That a key is missing can become true again, if someone deletes what the write
 * has created. So it is expressed in a form that `invalidatesItsCondition` does not accept as a reason to retry.
 */
export function unchanged(key: Key, revision: number): Condition<never> {
  return revision > 0 ? { key, revision } : { key, version: 0 }
}

function txnRequest<Written>(
  space: Keyspace<unknown, Written>,
  spec: Txn<Written>,
): etcdserverpb.TxnRequestInit {
  const wireSteps = (steps: readonly Step<Written>[]) => steps.map((step) => wireStep(space, step))
  return {
    compare: (spec.if ?? []).flatMap((condition) => comparesOf(space, condition)),
    success: wireSteps(spec.do ?? []),
    failure: wireSteps(spec.else ?? []),
  }
}

function wireStep<Written>(space: Keyspace<unknown, Written>, step: Step<Written>): WireStep {
  if ('get' in step) return { request: { case: 'requestRange', value: getRequest(space, step.get, step) } }
  if ('list' in step) return { request: { case: 'requestRange', value: listRequest(space, step.list, step) } }
  if ('count' in step) {
    const value = { ...listRequest(space, step.count, step), countOnly: true }
    return { request: { case: 'requestRange', value } }
  }
  if ('put' in step) {
    return { request: { case: 'requestPut', value: putRequest(space, step.put, step.value, step) } }
  }
  if ('delete' in step) {
    const value = { ...space.selectionOf(step.delete), prevKv: step.previous }
    return { request: { case: 'requestDeleteRange', value } }
  }
  return { request: { case: 'requestTxn', value: txnRequest(space, step.txn) } }
}

function txnResult<Read>(
  space: Keyspace<Read, never>,
  spec: Txn<unknown>,
  { succeeded, responses }: etcdserverpb.TxnResponse,
  revision: number,
): TxnResult<Read, Txn<unknown>> {
  const steps = (succeeded ? spec.do : spec.else) ?? []
  const results = steps.map((step, i) => resultOf(space, step, responses[i]?.response, revision))
  return { succeeded, revision, results } as TxnResult<Read, Txn<unknown>>
}

function resultOf<Read>(
  space: Keyspace<Read, never>,
  step: Step<unknown>,
  response: etcdserverpb.ResponseOp['response'],
  revision: number,
): unknown {
  if ('get' in step && response?.case === 'responseRange') {
    return found(space, step.get, response.value.kvs[0])
  }
  if ('list' in step && response?.case === 'responseRange') {
    return entriesOf(space, response.value.kvs, step.keysOnly)
  }
  if ('count' in step && response?.case === 'responseRange') return response.value.count
  if ('put' in step && response?.case === 'responsePut') {
    return putResult(space, step.put, step, revision, response.value)
  }
  if ('delete' in step && response?.case === 'responseDeleteRange') {
    const gone = step.previous === true ? previousOf(space, step.delete, response.value) : undefined
    return deleteResult(revision, response.value, gone)
  }
  if ('txn' in step && response?.case === 'responseTxn') {
    return txnResult(space, step.txn, response.value, revision)
  }
  throw new Error(`unexpected ${response?.case} in a transaction response`)
}

function previousOf<Read>(
  space: Keyspace<Read, never>,
  keys: Key | Keys,
  { prevKvs }: etcdserverpb.DeleteRangeResponse,
): Found<Read> | readonly Entry<Read>[] {
  return isKeys(keys) ? prevKvs.map((keyValue) => space.entryOf(keyValue)) : found(space, keys, prevKvs[0])
}
