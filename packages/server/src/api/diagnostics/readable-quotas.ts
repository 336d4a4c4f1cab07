import { compareBytes, type etcdts } from '@etcd-ts/api'
import type { AuthStore, Requester } from '@etcd-ts/auth'
import { prefixEnd } from '@etcd-ts/client'
import { patternOf } from '@etcd-ts/mvcc'
import type { PrefixQuotas } from '../../state-machine/quota/prefix-quotas.ts'

export interface ReadableQuotasParts {
  readonly prefixQuotas: Pick<PrefixQuotas, 'fullestFirst'> | undefined
  readonly authStore: Pick<AuthStore, 'readableParts'>
}

const FIRST_KEY = Uint8Array.of(0)

/**
 * The limited prefixes of which the requester may read all keys, fullest first.
 *
 * @param isWanted receives the bytes that all keys of an account start with, as a string with one character per byte
 */
export function readableQuotas(
  { prefixQuotas, authStore }: ReadableQuotasParts,
  requester: Requester | undefined,
  countMax: number,
  isWanted: (start: string) => boolean = () => true,
): etcdts.PrefixQuota[] {
  const quotas: etcdts.PrefixQuota[] = []
  for (const { name, rule, bytes } of prefixQuotas?.fullestFirst() ?? []) {
    if (quotas.length === countMax) break
    const isShared = rule.isPerDirectory && name === patternOf(rule)
    const start = isShared ? name.slice(0, rule.prefix.length) : name
    if (!isWanted(start) || !mayReadAll(authStore, requester, Buffer.from(start, 'latin1'))) continue
    quotas.push({
      prefix: Buffer.from(name, 'latin1'),
      usedBytes: bytes,
      limitBytes: rule.limitBytes,
      isShared,
    })
  }
  return quotas
}

export function mayReadAll(
  authStore: ReadableQuotasParts['authStore'],
  requester: Requester | undefined,
  prefix: Uint8Array,
): boolean {
  const [key, rangeEnd] = [prefix.length > 0 ? prefix : FIRST_KEY, prefixEnd(prefix)]
  return authStore
    .readableParts(requester, key, rangeEnd)
    .some((part) => compareBytes(part.key, key) === 0 && compareBytes(part.rangeEnd, rangeEnd) === 0)
}
