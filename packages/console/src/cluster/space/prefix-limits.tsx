import type { VNode } from 'preact'
import { type etcdts, textOf } from '@etcd-ts/api'
import { PlainText } from '../../parts/plain-text.tsx'
import { addressOf } from '../../route/route.ts'
import { count, percent, size } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { largest } from './largest.tsx'

const ROWS_MAX = 30
/** From where `doctor` warns. */
const WARNING_SHARE = 0.7

/** The limits of `--quota-prefix-bytes`, the fullest first. */
export function PrefixLimits(): VNode | null {
  const quotas = largest.value?.quotas ?? []
  if (quotas.length === 0) return null
  return (
    <section class="panel" aria-labelledby="prefix-limits">
      <h2 id="prefix-limits">{words.space.prefixLimits}</h2>
      {quotas.slice(0, ROWS_MAX).map((quota) => (
        <Limit key={textOf(quota.prefix)} {...quota} />
      ))}
      {quotas.length > ROWS_MAX && (
        <p class="aside">{words.space.moreLimits(count(quotas.length - ROWS_MAX))}</p>
      )}
      <p class="aside">{words.space.limitsHow}</p>
    </section>
  )
}

function Limit({ prefix, usedBytes, limitBytes, isShared }: etcdts.PrefixQuota): VNode {
  const name = textOf(prefix)
  const share = usedBytes / limitBytes
  const text = words.usedOfQuota(size(usedBytes), size(limitBytes))
  const folder = name.slice(0, name.lastIndexOf('/', isShared ? name.length - 2 : undefined) + 1)
  return (
    <div class={share >= WARNING_SHARE ? 'space warn' : 'space good'}>
      <a href={addressOf({ page: 'keys', folder })}>
        <PlainText text={name} />
      </a>
      <p>
        <span>{text}</span> <strong>{percent(share)}</strong>
      </p>
      <div
        class="space-bar"
        role="meter"
        aria-label={name}
        aria-valuenow={Math.min(100, Math.floor(100 * share))}
        aria-valuetext={text}
      >
        <span class="live" style={{ width: `${100 * share}%` }} />
      </div>
    </div>
  )
}
