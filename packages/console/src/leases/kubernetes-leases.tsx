/** Kubernetes elects its leaders with Lease objects. To etcd they are ordinary keys, which name their holder. */
import type { VNode } from 'preact'
import { bytes, prefix, range } from '@etcd-ts/client/web'
import { within } from '../access/access.ts'
import { live } from '../feed/live.ts'
import { type KubernetesObject, kubernetesObject } from '../keys/kubernetes/object.ts'
import { useNow } from '../parts/now.ts'
import { Polled } from '../parts/polled.ts'
import { ShortText } from '../parts/short-text.tsx'
import { addressOf } from '../route/route.ts'
import { request } from '../session/session.ts'
import { ago } from '../words/amounts.ts'
import { words } from '../words/words.ts'

const LEASES = '/registry/leases/'
/** Each node has one as its heartbeat. They come last, because there may be thousands. */
const NODES = prefix(`${LEASES}kube-node-lease/`)
const RANGES = [range(LEASES, NODES.from), range(NODES.to!, prefix(LEASES).to), NODES]

const SHOWN_MAX = 20
const PERIOD_MS = 5_000

type Stored = NonNullable<KubernetesObject['lease']> & { readonly key: string }

const stored = new Polled(readStored, PERIOD_MS)

/** Reads one more than are shown. */
async function readStored(): Promise<Stored[]> {
  const found: Stored[] = []
  for (const keys of RANGES.flatMap((keys) => within(live.peek()?.access.read ?? [], keys))) {
    const limit = SHOWN_MAX + 1 - found.length
    if (limit === 0) break
    for (const { key, value } of await request((etcd) => etcd.at('', bytes).list(keys, { limit }).all())) {
      const lease = kubernetesObject(value)?.lease
      if (lease !== undefined) found.push({ key, ...lease })
    }
  }
  return found
}

/** Renders nothing unless the store has such objects. */
export function KubernetesLeases(): VNode | null {
  const { value: leases = [] } = stored.use()
  const nowMs = useNow()
  if (leases.length === 0) return null
  return (
    <section class="panel" aria-labelledby="kubernetes-leases">
      <h2 id="kubernetes-leases">{words.kubernetesLeases}</h2>
      <ul class="leases">
        {leases.slice(0, SHOWN_MAX).map(({ key, holder, renewed }) => (
          <li key={key}>
            <a href={addressOf({ page: 'keys', key })}>
              <ShortText text={key.slice(LEASES.length)} />
            </a>
            <span>
              <span class="aside">{holder ? words.kubernetes.holder : words.noHolder}</span>{' '}
              <ShortText text={holder} />
            </span>
            {renewed && (
              <span class="aside">{words.renewed(ago(Math.max(0, nowMs - renewed.getTime()) / 1000))}</span>
            )}
          </li>
        ))}
      </ul>
      {leases.length > SHOWN_MAX && (
        <a href={addressOf({ page: 'keys', folder: LEASES })}>{words.allKubernetesLeases}</a>
      )}
    </section>
  )
}
