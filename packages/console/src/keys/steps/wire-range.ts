import type { KeyRange, Keys } from '@etcd-ts/client/web'

const ZERO = Uint8Array.of(0)

/** Keys as the calls of etcd name them: no key is empty, and one zero byte means that there is no upper end. */
export function wireRange({ from, to }: Keys): Required<KeyRange> {
  return { key: from.length === 0 ? ZERO : from, rangeEnd: to ?? ZERO }
}
