/** What somebody looks for, beside what the keys begin with. */
import { type mvccpb, textOf } from '@etcd-ts/api'

export interface Criteria {
  /** Part of the key, in capitals or not; empty: any. */
  readonly inKey: string
  /** Part of the value, likewise. */
  readonly inValue: string
  /** How large the value is at least. */
  readonly bytesMin: number
  /** The id of a lease as `etcdctl` writes it, `*` for any, or nothing for keys with and without one. */
  readonly lease: string
}

export const NOTHING_SOUGHT: Criteria = { inKey: '', inValue: '', bytesMin: 0, lease: '' }

export function needsValues({ inValue, bytesMin }: Criteria): boolean {
  return inValue !== '' || bytesMin > 0
}

/** Makes a function that tells whether a key is what somebody looks for. */
export function matcherOf(criteria: Criteria): (pair: mvccpb.KeyValue) => boolean {
  const { bytesMin, lease } = criteria
  const inKey = criteria.inKey.toLowerCase()
  const inValue = criteria.inValue.toLowerCase()
  return (pair) =>
    pair.value.length >= bytesMin &&
    (lease === '' || (lease === '*' ? pair.lease !== 0n : pair.lease.toString(16) === lease)) &&
    (inKey === '' || textOf(pair.key).toLowerCase().includes(inKey)) &&
    (inValue === '' || textOf(pair.value).toLowerCase().includes(inValue))
}
