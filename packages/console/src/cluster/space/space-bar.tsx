import type { VNode } from 'preact'
import { percent, size } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { type KnownMember, shareOf, type SpacePlan, toneOf } from './plan.ts'

interface SpaceBarProps {
  readonly member: KnownMember
  readonly data: SpacePlan['data']
  /** Whether to say whose bar it is. */
  readonly isNamed?: boolean
}

/** How much of its quota a member uses, and for what. */
export function SpaceBar({ member: { label, facts }, data, isNamed = false }: SpaceBarProps): VNode {
  const { countedBytes, inUseBytes, quotaBytes = Infinity } = facts
  if (quotaBytes === Infinity) return <p>{words.storageUsed(size(countedBytes))}</p>
  const share = shareOf(facts)
  const text = words.usedOfQuota(size(countedBytes), size(quotaBytes))
  // etcd stores the same rows in pages, so its figure is split in the same proportion.
  const historyBytes = data ? (inUseBytes * data.historyBytes) / (data.liveBytes + data.historyBytes || 1) : 0
  const parts = { live: inUseBytes - historyBytes, history: historyBytes, free: countedBytes - inUseBytes }
  return (
    <div class={`space ${toneOf(facts)}`}>
      <p>
        {isNamed && <b>{label}</b>} <span>{text}</span> <strong>{percent(share)}</strong>
      </p>
      <div
        class="space-bar"
        role="meter"
        aria-label={`${words.storage}: ${label}`}
        aria-valuenow={Math.min(100, Math.floor(100 * share))}
        aria-valuetext={text}
      >
        {Object.entries(parts).map(([part, bytes]) => (
          <span key={part} class={part} style={{ width: `${100 * shareOf(facts, bytes)}%` }} />
        ))}
      </div>
    </div>
  )
}

/** The key to the bars, with the sizes that all members share. */
export function SpaceLegend({ known, data }: Pick<SpacePlan, 'known' | 'data'>): VNode | null {
  const [fullest] = known
  if (fullest === undefined || data === undefined) return null
  const freeBytes = Math.max(...known.map(({ facts }) => facts.countedBytes - facts.inUseBytes))
  const hasLeases = known.some(({ facts }) => (facts.report?.leases ?? 0) > 0)
  const labels = { ...words.space.parts, ...(hasLeases && { live: words.space.keysAndLeases }) }
  const parts = {
    live: data.liveBytes,
    history: data.historyBytes,
    ...(freeBytes > 0 && { free: freeBytes }),
  }
  return (
    <dl class={`legend space ${toneOf(fullest.facts)}`}>
      {Object.entries(parts).map(([part, bytes]) => (
        <div key={part}>
          <dt class={part}>{labels[part as keyof typeof parts]}</dt>
          <dd>{size(bytes)}</dd>
        </div>
      ))}
    </dl>
  )
}
