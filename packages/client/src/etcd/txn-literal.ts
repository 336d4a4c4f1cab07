/**
 * Makes the compiler reject in a transaction what `checkTxn` rejects at run time. It does not look for excess
 * properties in an argument whose type it infers, nor for those of another member of a union.
 */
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
  readonly if?: readonly StrictCondition<Written>[] | undefined
  readonly do?: readonly StrictStep<Written>[] | undefined
  readonly else?: readonly StrictStep<Written>[] | undefined
}

type StrictCondition<Written> = OneOf<Condition<Written>> &
  Instead<{ modRevision: 'revision'; createRevision: 'created' }>

type StrictStep<Written> = OneOf<
  Exclude<Step<Written>, { readonly txn: unknown }> | { readonly txn: StrictTxn<Written> }
> &
  Instead<{ ttl: 'lease'; prevKv: 'previous'; ifRevision: 'if' }>

/** A member of a union, without the fields of the others. */
type OneOf<Union, All = Union> = Union extends unknown
  ? Union & { readonly [Name in Exclude<NamesOf<All>, keyof Union>]?: undefined }
  : never

type NamesOf<Union> = Union extends unknown ? keyof Union : never

/** Gives each foreign word a type that names ours in the compiler's error. */
type Instead<Words extends Record<string, string>> = {
  readonly [Word in keyof Words]?: `use ${Words[Word]} instead` | undefined
}
