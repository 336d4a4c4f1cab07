import { type etcdts, isOpenEnd } from '@etcd-ts/api'
import type { AuthStore, Requester } from '@etcd-ts/auth'
import { type PrefixAccount, patternOf } from '@etcd-ts/mvcc'
import { latin1 } from '@etcd-ts/platform'
import type { PrefixQuotas } from '../../state-machine/quota/prefix-quotas.ts'

export interface ReadableQuotasParts {
  readonly prefixQuotas: Pick<PrefixQuotas, 'fullest'> | undefined
  readonly authStore: Pick<AuthStore, 'readableParts'>
}

/** The first key, and as the end of a range, no bound. */
const ZERO = Uint8Array.of(0)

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
  if (prefixQuotas === undefined) return []
  const mayReadAll = readablePrefixes(authStore, requester)
  const accounts = prefixQuotas.fullest(countMax, (account) => {
    const start = isShared(account) ? account.name.slice(0, account.rule.prefix.length) : account.name
    return isWanted(start) && mayReadAll(start)
  })
  return accounts.map((account) => ({
    prefix: Buffer.from(account.name, 'latin1'),
    usedBytes: account.bytes,
    limitBytes: account.rule.limitBytes,
    isShared: isShared(account),
  }))
}

function isShared({ name, rule }: PrefixAccount): boolean {
  return rule.isPerDirectory && name.endsWith('*/') && name === patternOf(rule)
}

/** @returns a test of whether the requester may read all keys of a prefix, which has one character per byte. It allocates nothing. */
export function readablePrefixes(
  authStore: ReadableQuotasParts['authStore'],
  requester: Requester | undefined,
): (prefix: string) => boolean {
  const parts = authStore.readableParts(requester, ZERO, ZERO).map(({ key, rangeEnd }) => ({
    from: latin1(key),
    to: isOpenEnd(rangeEnd) ? undefined : latin1(rangeEnd),
  }))
  return (prefix) => {
    for (const { from, to } of parts) {
      if (from > (prefix || '\0')) return false
      if (to === undefined || (to > prefix && !to.startsWith(prefix))) return true
    }
    return false
  }
}
