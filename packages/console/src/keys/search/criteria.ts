/** Search filters, applied in addition to the prefix. */
import { type mvccpb, textOf } from '@etcd-ts/api'

export interface Criteria {
  /** A case-insensitive substring of the key. Empty matches all. */
  readonly inKey: string
  /** A case-insensitive substring of the value. Empty matches all. */
  readonly inValue: string
  /** The minimum size of the value. */
  readonly bytesMin: number
  /** A hexadecimal lease ID, `*` for any lease, or empty for no filter. */
  readonly lease: string
}

export const NO_CRITERIA: Criteria = { inKey: '', inValue: '', bytesMin: 0, lease: '' }

export function needsValues({ inValue, bytesMin }: Criteria): boolean {
  return inValue !== '' || bytesMin > 0
}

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
