/**
 * Makes the compiler reject in a transaction what `checkTxn` rejects at run time. It does not look for excess
 * properties in an argument whose type it infers, nor for those of another member of a union.
 */
import type { Instead } from '../../options/foreign-words.ts'
import type { Entry } from '../entry.ts'
import type { Condition, Step, Txn } from './txn-types.ts'

/**
 * A `Txn` in which the compiler rejects unknown words at any depth. `Request` is inferred from it, for the types of
 * the results.
 */
export type TxnLiteral<Written, Request> = StrictTxn<Written> | (Request extends never ? Request : never)

interface StrictTxn<Written>
  extends
    Pick<Txn<Written>, 'holding'>,
    Instead<{ compare: 'if'; then: 'do'; success: 'do'; failure: 'else' }> {
  readonly if?: readonly OneOf<Condition<Written>>[] | undefined
  readonly do?: readonly StrictStep<Written>[] | undefined
  readonly else?: readonly StrictStep<Written>[] | undefined
}

type StrictStep<Written> = OneOf<
  | Exclude<Step<Written>, { readonly txn: unknown }>
  | { readonly txn: StrictTxn<Written> }
  | (Extract<Step<Written>, { readonly put: unknown }> & Omit<Entry, 'value' | 'lease'>)
> &
  Instead<{ prevKv: 'previous'; ifRevision: 'if' }>

/** A member of a union, without the fields of the others. */
type OneOf<Union, All = Union> = Union extends unknown
  ? Union & { readonly [Name in Exclude<NamesOf<All>, keyof Union>]?: undefined }
  : never

type NamesOf<Union> = Union extends unknown ? keyof Union : never
