/** The options that the methods of `Store` accept. */
import { LIMITS, optionsShape, WRITE_WORDS } from '../options/shape.ts'
import { ACQUIRE_FIELDS, type AcquireOptions } from './acquire.ts'
import type { Limits } from './calls.ts'
import type { DeleteAllOptions, DeleteOptions, GetOptions, PutOptions } from './key-operations.ts'
import type { ListingOptions } from './listing.ts'
import type { LiveOptions } from './live-map.ts'
import { LIST_FIELDS, READ_FIELDS, WRITE_FIELDS } from './requests.ts'
import type { TxnOptions } from './txn/txn-types.ts'
import type { UpdateOptions } from './update.ts'
import type { StoreWatchOptions } from './watch.ts'

const READ = { ...READ_FIELDS, ...LIMITS } as const
const FENCED = { holding: 'claim', ...LIMITS } as const
/** They do not affect whether a key exists, or how many do. */
const ORDER_WORDS = ['sort', 'reverse', 'keysOnly']
const LEASE_WORDS = ['ttl', 'lease', 'keepLease']

export const OPTIONS = {
  get: optionsShape<GetOptions>('get', READ, [...WRITE_WORDS, 'sort', 'reverse', 'limit']),
  exists: optionsShape<GetOptions>('exists', READ, [...WRITE_WORDS, ...ORDER_WORDS, 'limit']),
  put: optionsShape<PutOptions>('put', { ...WRITE_FIELDS, ttl: 'number', ifRevision: 'number', ...FENCED }),
  delete: optionsShape<DeleteOptions>(
    'delete',
    { previous: 'boolean', ifRevision: 'number', ...FENCED },
    LEASE_WORDS,
  ),
  update: optionsShape<UpdateOptions>('update', { lease: 'lease', ...FENCED }, ['keepLease']),
  list: optionsShape<ListingOptions>(
    'list',
    { ...LIST_FIELDS, onInvalid: 'function', ...LIMITS },
    WRITE_WORDS,
  ),
  count: optionsShape<GetOptions>('count', READ, [...WRITE_WORDS, ...ORDER_WORDS, 'limit']),
  deleteAll: optionsShape<DeleteAllOptions>('deleteAll', { previous: 'boolean', ...FENCED }, LEASE_WORDS),
  watch: optionsShape<StoreWatchOptions>(
    'watch',
    {
      from: 'numberOrNull',
      only: ['put', 'delete'],
      previous: 'boolean',
      progress: 'boolean',
      onInvalid: 'function',
      signal: 'signal',
    },
    WRITE_WORDS,
  ),
  live: optionsShape<LiveOptions>('live', { onInvalid: 'function', ...LIMITS }, WRITE_WORDS),
  txn: optionsShape<TxnOptions>('txn', FENCED),
  transact: optionsShape<TxnOptions>('transact', FENCED),
  within: optionsShape<Limits>('within', LIMITS, WRITE_WORDS),
  lease: optionsShape<Limits>('lease', LIMITS, WRITE_WORDS),
  lock: optionsShape<AcquireOptions>('lock', ACQUIRE_FIELDS, ['previous']),
  tryLock: optionsShape<AcquireOptions>('tryLock', ACQUIRE_FIELDS, ['previous']),
  campaign: optionsShape<AcquireOptions>('campaign', ACQUIRE_FIELDS, ['previous']),
  leader: optionsShape<Limits>('leader', LIMITS, WRITE_WORDS),
  leaders: optionsShape<Pick<LiveOptions, 'signal' | 'onInvalid'>>(
    'leaders',
    { signal: 'signal', onInvalid: 'function' },
    WRITE_WORDS,
  ),
}

/** A lock that is passed as the options of a read lends its signal. Its `revision` would make the read stale. */
export function readOptionsOf<Options extends Limits | undefined>(options: Options): Options | Limits {
  return options !== undefined && 'claim' in options ? { signal: options.signal } : options
}
