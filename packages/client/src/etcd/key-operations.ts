/** Calls about one key. */
import type { Limits } from './calls.ts'
import type { Entry } from './entry.ts'
import { ConflictError, EtcdError } from './errors.ts'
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
import type { Claim, Condition, ResultsOf, Step } from './txn-types.ts'
import { txn } from './txn.ts'

/** Of `get` and `exists`. */
export interface GetOptions extends ReadOptions, Limits {}

/** Of `put`. */
export interface PutOptions extends WriteOptions, Guards, Limits {
  /** Seconds until the key is deleted, unless it is put again before: it gets a lease of its own. */
  readonly ttl?: number | undefined
}

/** Of `delete`. */
export interface DeleteOptions extends Guards, Limits {
  /** The result holds what was there before. Default: false. */
  readonly previous?: boolean | undefined
}

/** Of `update`. */
export interface UpdateOptions extends Pick<Guards, 'holding'>, Limits {
  /** The lease that the key ends with. Default: the one that it has. */
  readonly lease?: WriteOptions['lease']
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
  if (options.lease !== undefined) throw new TypeError('a key with a ttl gets a lease of its own')
  const limits = calls.sharedLimits(options)
  const { id } = await grant(calls, ttl, limits())
  try {
    return await putKey(scope, key, value, { ...options, ...limits(), lease: id })
  } catch (error) {
    // Where this fails, too, the lease ends by itself.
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
  const gone = previous === true ? found(space, key, response.prevKvs[0]) : undefined
  return deleteResult(response.header!.revision, response, gone)
}

/** What `update` makes of a value: undefined leaves the key as it is. */
export type Updater<Read, Written> = (
  value: Read | undefined,
  entry: Found<Read>,
) => Written | undefined | Promise<Written | undefined>

export async function update<Read, Written>(
  scope: Scope<Read, Written>,
  key: Key,
  change: Updater<Read, Written>,
  options: UpdateOptions = {},
): Promise<Found<Read>> {
  const { lease, holding } = options
  const limits = scope.calls.sharedLimits(options)
  let entry = await get(scope, key, limits())
  for (;;) {
    const value = await change(entry.value, entry)
    if (value === undefined) return entry
    const keepLease = lease === undefined && entry.revision > 0
    const guards = { ...limits(), ifRevision: entry.revision, holding }
    try {
      const [, now] = await changeIf(
        scope,
        key,
        [{ put: key, value, lease, keepLease }, { get: key }],
        guards,
      )
      return now
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error
      entry = error.current as Found<Read>
    }
  }
}

/** Calls about many keys at once. */

export async function count<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  keys: Keys,
  options: ReadOptions & Limits = {},
): Promise<number> {
  const request = { ...listRequest(space, keys, options), countOnly: true }
  const { count } = await calls.repeatable(options, (limits) => calls.core.kv.range(request, limits))
  return count
}

/** Of `deleteAll`. */
export interface DeleteAllOptions extends Limits {
  /** The result holds what was there before. Default: false. */
  readonly previous?: boolean | undefined
}

export async function deleteAll<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  keys: Keys,
  options: DeleteAllOptions = {},
): Promise<DeleteResult & { readonly previous?: readonly Entry<Read>[] }> {
  const request = { ...space.rangeOf(keys), prevKv: options.previous }
  const response = await calls.once(options, (limits) => calls.core.kv.deleteRange(request, limits))
  const gone = options.previous === true ? response.prevKvs.map((pair) => space.entryOf(pair)) : undefined
  return deleteResult(response.header!.revision, response, gone)
}

/** What must be true for a change to be made. Otherwise the call throws, and nothing was changed. */
export interface Guards {
  /**
   * The key was last changed at that revision, which is what `get` and `put` give; 0: it does not exist. Otherwise the call
   * throws a ConflictError.
   */
  readonly ifRevision?: number
  /** This lock or leadership is still ours. Otherwise the call throws an EtcdError `lost`. */
  readonly holding?: Claim | undefined
}

function isGuarded(options: Guards): boolean {
  return 'ifRevision' in options || options.holding !== undefined
}

/**
 * Makes the steps of a change of `key` if its guards allow it.
 *
 * @throws ConflictError, EtcdError
 */
async function changeIf<Read, Written, const Steps extends readonly Step<Written>[]>(
  scope: Scope<Read, Written>,
  key: Key,
  steps: Steps,
  options: Guards & Limits,
): Promise<ResultsOf<Read, Steps>> {
  const { ifRevision, holding } = options
  const conditions: Condition<Written>[] = []
  if ('ifRevision' in options) conditions.push({ key, revision: ifRevision })
  if (holding !== undefined) conditions.push({ holding })
  const response = await txn(scope, { if: conditions, do: steps, else: [{ get: key }] }, options)
  if (response.succeeded) return response.results
  const [current] = response.results
  if ('ifRevision' in options && current.revision !== ifRevision) throw new ConflictError(current)
  throw new EtcdError('lost', 'the lock or leadership that the change depends on is lost')
}
