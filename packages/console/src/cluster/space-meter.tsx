import type { VNode } from 'preact'
import { live } from '../feed/live.ts'
import { count, rate, size } from '../words/amounts.ts'
import { words } from '../words/words.ts'
import type { Cluster } from './cluster.ts'
import { Maintenance } from './maintenance.tsx'

export function SpaceMeter({ facts: { status, quotaBytes }, rates, keys }: Cluster): VNode {
  const { sizeBytes, usedBytes } = status
  const used = size(sizeBytes)
  const text = quotaBytes === undefined ? words.storageUsed(used) : words.usedOfQuota(used, size(quotaBytes))
  return (
    <section class="panel" aria-labelledby="space">
      <h2 id="space">{words.storage}</h2>
      <p>
        {text}
        {sizeBytes > 2 * usedBytes &&
          sizeBytes > LARGE_BYTES &&
          ` ${words.reclaimable(size(sizeBytes - usedBytes))}`}
      </p>
      {quotaBytes !== undefined && (
        <meter min={0} max={quotaBytes} value={sizeBytes} aria-labelledby="space" />
      )}
      <dl class="figures">
        {keys !== undefined && <Figure name={words.keys} value={count(keys)} />}
        <Figure name={words.revision} value={String(status.revision)} />
        <Figure name={words.writesPerSecond} value={rates ? rate(rates.writes) : '–'} />
        <Figure name={words.readsPerSecond} value={rates ? rate(rates.reads) : '–'} />
      </dl>
      {live.value?.access.isRoot === true && <Maintenance revision={status.revision} />}
    </section>
  )
}

/** Defragmentation is suggested only for databases larger than this. */
const LARGE_BYTES = 10_000_000

function Figure({ name, value }: { readonly name: string; readonly value: string }): VNode {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  )
}
