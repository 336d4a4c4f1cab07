/** The reads and writes of `Store` on a single key or a range. */
import type { Limits } from './calls.ts'
import type { Entry } from './entry.ts'
import { ConflictError, EtcdError } from './errors.ts'
import { afterWrite } from './invalid-value.ts'
import type { Key, Keys } from './keys.ts'
import { grant, revoke } from './lease.ts'
import {
  deleteResult,
  type DeleteResult,
  found,
  type Found,
  getRequest,
  putRequest,
  putResult,
  type PutResult,
  type ReadOptions,
  type WriteOptions,
  listRequest,
} from './requests.ts'
import type { Scope } from './keyspace.ts'
import type { Claim, Condition, ResultsOf, Step } from './txn/txn-types.ts'
import { txn } from './txn/txn.ts'

/** The options of `get` and `exists`. */
export interface GetOptions extends ReadOptions, Limits {}

/** The options of `put`. */
export interface PutOptions extends WriteOptions, Guards, Limits {
  /**
   * Deletes the key after this many seconds unless it is put again. Grants a dedicated lease, so it cannot be
   * combined with `lease`.
   */
  readonly ttl?: number | undefined
}

/** The options of `delete`. */
export interface DeleteOptions extends Guards, Limits {
  /** Includes the previous state in the result. Default: false. */
  readonly previous?: boolean | undefined
}

export async function get<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  key: Key,
  options: GetOptions = {},
): Promise<Found<Read>> {
  const request = getRequest(space, key, options)
  const { kvs } = await calls.repeatable(options, (limits) => calls.core.kv.range(request, limits))
  return found(space, key, kvs[0])
}

export async function exists<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  key: Key,
  options: GetOptions = {},
): Promise<boolean> {
  const request = { ...getRequest(space, key, options), countOnly: true }
  const { count } = await calls.repeatable(options, (limits) => calls.core.kv.range(request, limits))
  return count > 0
}

export function put<Read, Written>(
  scope: Scope<Read, Written>,
  key: Key,
  value: Written,
  options: PutOptions = {},
): Promise<PutResult & { readonly previous?: Found<Read> }> {
  if (options.ttl !== undefined) return putWithTtl(scope, key, value, options, options.ttl)
  return putKey(scope, key, value, options)
}

async function putWithTtl<Read, Written>(
  scope: Scope<Read, Written>,
  key: Key,
  value: Written,
  options: PutOptions,
  ttl: number,
): Promise<PutResult & { readonly previous?: Found<Read> }> {
  const { calls } = scope
  if (options.lease !== undefined) throw new TypeError('ttl and lease cannot be used together')
  const limits = calls.sharedLimits(options)
  const { ID: id } = await grant(calls, ttl, limits())
  try {
    return await putKey(scope, key, value, { ...options, ...limits(), lease: id })
  } catch (error) {
    // Best effort: if this fails too, the unused lease expires.
    if (error instanceof EtcdError && error.outcome === 'failed') revoke(calls, id).catch(() => undefined)
    throw error
  }
}

async function putKey<Read, Written>(
  scope: Scope<Read, Written>,
  key: Key,
  value: Written,
  options: Omit<PutOptions, 'ttl'>,
): Promise<PutResult & { readonly previous?: Found<Read> }> {
  if (isGuarded(options)) {
    const [result] = await changeIf(scope, key, [{ ...options, put: key, value }], options)
    return result
  }
  const { calls, space } = scope
  const request = putRequest(space, key, value, options)
  const response = await calls.once(options, (limits) => calls.core.kv.put(request, limits))
  return putResult(space, key, options, response.header!.revision, response)
}

export async function remove<Read, Written>(
  scope: Scope<Read, Written>,
  key: Key,
  options: DeleteOptions = {},
): Promise<DeleteResult & { readonly previous?: Found<Read> }> {
  const { previous } = options
  if (isGuarded(options)) {
    const [result] = await changeIf(scope, key, [{ delete: key, previous }], options)
    return result
  }
  const { calls, space } = scope
  const request = { key: space.keyOf(key), prevKv: previous }
  const response = await calls.once(options, (limits) => calls.core.kv.deleteRange(request, limits))
  const gone = previous === true ? afterWrite(() => found(space, key, response.prevKvs[0])) : undefined
  return deleteResult(response.header!.revision, response, gone)
}

export async function count<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  keys: Keys,
  options: ReadOptions & Limits = {},
): Promise<number> {
  const request = { ...listRequest(space, keys, options), countOnly: true }
  const { count } = await calls.repeatable(options, (limits) => calls.core.kv.range(request, limits))
  return count
}

/** The options of `deleteAll`. */
export interface DeleteAllOptions extends Pick<Guards, 'holding'>, Limits {
  /** Includes the deleted entries in the result. Default: false. */
  readonly previous?: boolean | undefined
}

export async function deleteAll<Read, Written>(
  scope: Scope<Read, Written>,
  keys: Keys,
  options: DeleteAllOptions = {},
): Promise<DeleteResult & { readonly previous?: readonly Entry<Read>[] }> {
  const { calls, space } = scope
  const { previous, holding } = options
  const request = { ...space.rangeOf(keys), prevKv: previous }
  if (holding !== undefined) {
    const { results } = await txn(scope, { holding, do: [{ delete: keys, previous }] }, options)
    return results[0]
  }
  const response = await calls.once(options, (limits) => calls.core.kv.deleteRange(request, limits))
  const gone =
    previous === true
      ? afterWrite(() => response.prevKvs.map((keyValue) => space.entryOf(keyValue)))
      : undefined
  return deleteResult(response.header!.revision, response, gone)
}

/** Preconditions of a write. If one fails, nothing is written and the call rejects. */
export interface Guards {
  /**
   * Compare-and-swap: the key's `revision` must equal this, where 0 means that the key must not exist. Otherwise the
   * call rejects with a `ConflictError`.
   */
  readonly ifRevision?: number
  /** Fencing: this lock or leadership must still be held. Otherwise the call rejects with the reason `lost`. */
  readonly holding?: Claim | undefined
}

function isGuarded(options: Guards): boolean {
  return 'ifRevision' in options || options.holding !== undefined
}

/**
 * Executes `steps` in a transaction that is conditional on the guards.
 *
 * @param matches the condition that stands for `ifRevision`
 * @throws ConflictError or EtcdError
 */
export async function changeIf<Read, Written, const Steps extends readonly Step<Written>[]>(
  scope: Scope<Read, Written>,
  key: Key,
  steps: Steps,
  options: Guards & Limits,
  matches: Condition<Written> = { key, revision: options.ifRevision },
): Promise<ResultsOf<Read, Steps>> {
  const { ifRevision, holding } = options
  const conditions: Condition<Written>[] = []
  if ('ifRevision' in options) conditions.push(matches)
  if (holding !== undefined) conditions.push({ holding })
  const response = await txn(scope, { if: conditions, do: steps, else: [{ get: key }] }, options)
  if (response.succeeded) return response.results
  const [current] = response.results
  if ('ifRevision' in options && current.revision !== ifRevision) throw new ConflictError(current)
  throw new EtcdError('lost', 'the claim in `holding` was lost')
}
