/** The types of declarative transactions, and of the results inferred from them. */
import type { Instead } from '../../options/foreign-words.ts'
import type { Limits } from '../calls.ts'
import type { Entry } from '../entry.ts'
import type { Key, Keys } from '../keys.ts'
import type { DeleteResult, Found, ListOptions, PutResult, ReadOptions, WriteOptions } from '../requests.ts'

/**
 * The fields of a key that a condition can compare. For a missing key, all numbers are 0 and every comparison of
 * `value` fails.
 */
export interface Facts<Written> extends Instead<{ modRevision: 'revision'; createRevision: 'created' }> {
  /** The value, compared as encoded bytes. */
  readonly value?: Written | undefined
  /** The mod revision. */
  readonly revision?: number | undefined
  /** The create revision. */
  readonly created?: number | undefined
  /** The number of puts since the key was created. */
  readonly version?: number | undefined
  /** The attached lease, or `0n` for none. */
  readonly lease?: { readonly id: bigint } | bigint | undefined
}

/**
 * A condition on a key, or on every key in a range. Fields at the top level are compared for equality.
 *
 * ```ts
 * { key: '/color', revision: 7 } // unchanged since revision 7
 * { key: prefix('/jobs/'), exists: false } // the range is empty
 * { key: '/color', not: { value: 'red' }, above: { version: 3 } }
 * { holding: lock } // the lock is still held
 * ```
 */
export type Condition<Written> =
  | (Facts<Written> & {
      /** For a range, the condition must hold for every key. */
      readonly key: Key | Keys
      /** Whether the key must exist. */
      readonly exists?: boolean | undefined
      /** Each of these fields must differ from the given value. */
      readonly not?: Facts<Written> | undefined
      /** Each of these fields must be greater than the given value. */
      readonly above?: Facts<Written> | undefined
      /** Each of these fields must be less than the given value. */
      readonly below?: Facts<Written> | undefined
    })
  | { readonly holding: Claim }

/** Proof of holding a lock, leadership, permit or task. It is valid while the key exists with this create revision. */
export interface Claim {
  readonly claim: { readonly key: Uint8Array; readonly created: number }
}

/** One operation of a transaction. */
export type Step<Written> =
  | ({ readonly get: Key } & ReadOptions)
  | ({ readonly list: Keys } & ListOptions)
  | ({ readonly count: Keys } & ReadOptions)
  | ({ readonly put: Key; readonly value: Written } & WriteOptions & Instead<{ ttl: 'lease' }>)
  | { readonly delete: Key | Keys; readonly previous?: boolean | undefined }
  | { readonly txn: Txn<Written> }

/** A transaction for `Store.txn`. */
export interface Txn<Written> {
  /** The conditions, all of which must hold. Default: none, so `do` always runs. */
  readonly if?: readonly Condition<Written>[] | undefined
  /** The steps to execute if the conditions hold. Default: none. */
  readonly do?: readonly Step<Written>[] | undefined
  /** The steps to execute otherwise. Default: none. */
  readonly else?: readonly Step<Written>[] | undefined
  /**
   * Fencing: unless this is still held, neither `do` nor `else` runs, and the call rejects with the reason `lost`. In
   * a nested transaction, it guards the outermost one.
   */
  readonly holding?: Claim | undefined
}

/** The options of `txn`. */
export interface TxnOptions extends Limits {
  /** Fencing, like `holding` in the transaction itself. */
  readonly holding?: Claim | undefined
}

/**
 * The result of a transaction. `results` has one element per executed step, in order. A transaction without `if`
 * always succeeds.
 */
export type TxnResult<Read, Done extends Txn<unknown>> =
  | { readonly succeeded: true; readonly revision: number; readonly results: ResultsOf<Read, Done['do']> }
  | ('if' extends keyof Done
      ? {
          readonly succeeded: false
          readonly revision: number
          readonly results: ResultsOf<Read, Done['else']>
        }
      : never)

/** The results of a list of steps. */
export type ResultsOf<Read, Steps> = Steps extends readonly unknown[]
  ? { readonly [Index in keyof Steps]: ResultOf<Read, Steps[Index]> }
  : readonly []

/** The result of one step: what the `Store` method of the same name returns, with an array for `list`. */
type ResultOf<Read, Done> = Done extends { readonly get: Key }
  ? Found<Read>
  : Done extends { readonly list: Keys; readonly keysOnly: true }
    ? readonly Entry<undefined>[]
    : Done extends { readonly list: Keys }
      ? readonly Entry<Read>[]
      : Done extends { readonly count: Keys }
        ? number
        : Done extends { readonly put: Key }
          ? PutResult &
              (Done extends { readonly previous: true } ? { readonly previous: Found<Read> } : unknown)
          : Done extends { readonly delete: infer Deleted }
            ? DeleteResult &
                (Done extends { readonly previous: true }
                  ? { readonly previous: Deleted extends Keys ? readonly Entry<Read>[] : Found<Read> }
                  : unknown)
            : Done extends { readonly txn: infer Inner extends Txn<unknown> }
              ? TxnResult<Read, Inner>
              : never
