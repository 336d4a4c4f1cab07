import type { VNode } from 'preact'
import { live } from '../feed/live.ts'
import { count, rate, size } from '../words/amounts.ts'
import { words } from '../words/words.ts'
import type { Cluster } from './cluster.ts'
import { Upkeep } from './upkeep.tsx'

/** How much room there is, and how much is going on. */
export function SpaceMeter({ facts: { status, quotaBytes }, rates, keys }: Cluster): VNode {
  const { sizeBytes, usedBytes } = status
  const used = size(sizeBytes)
  const text = quotaBytes === undefined ? words.spaceTaken(used) : words.spaceOf(used, size(quotaBytes))
  return (
    <section class="panel" aria-labelledby="space">
      <h2 id="space">{words.space}</h2>
      <p>
        {text}
        {sizeBytes > 2 * usedBytes &&
          sizeBytes > LARGE_BYTES &&
          ` ${words.spaceFree(size(sizeBytes - usedBytes))}`}
      </p>
      {quotaBytes !== undefined && (
        <meter min={0} max={quotaBytes} value={sizeBytes} aria-labelledby="space" />
      )}
      <dl class="figures">
        {keys !== undefined && <Figure name={words.keys} value={count(keys)} />}
        <Figure name={words.revision} value={String(status.revision)} />
        <Figure name={words.writesASecond} value={rates ? rate(rates.writes) : '–'} />
        <Figure name={words.readsASecond} value={rates ? rate(rates.reads) : '–'} />
      </dl>
      {live.value?.rights.isRoot === true && <Upkeep revision={status.revision} />}
    </section>
  )
}

/** Smaller files are not worth a word about free space. */
const LARGE_BYTES = 10_000_000

function Figure({ name, value }: { readonly name: string; readonly value: string }): VNode {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  )
}
