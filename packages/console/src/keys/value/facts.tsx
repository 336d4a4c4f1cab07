import { useEffect, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import type { Entry } from '@etcd-ts/client/web'
import { request } from '../../session/session.ts'
import { count, size } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'

/** The metadata of a key: size, mod revision, version and lease. */
export function Facts({ entry }: { readonly entry: Entry<Uint8Array> }): VNode {
  const { revision, version, value, lease } = entry
  return (
    <p class="facts">
      <span>{size(value.length)}</span>
      <span>{words.atRevision(revision)}</span>
      <span>{words.keyVersion(count(version))}</span>
      {lease !== 0n && <LeaseLeft id={lease} />}
    </p>
  )
}

const SECOND_MS = 1000

function LeaseLeft({ id }: { readonly id: bigint }): VNode {
  const [left, setLeft] = useState<number | undefined>(undefined)
  useEffect(() => {
    const read = (): void => {
      request((etcd) => etcd.timeToLive(id)).then(
        (lease) => setLeft(lease?.left),
        () => undefined, // the user may lack permission; the lease is then shown without its TTL
      )
    }
    read()
    const timer = setInterval(read, SECOND_MS)
    return () => clearInterval(timer)
  }, [id])
  return <span>{left === undefined ? words.hasLease : words.expiresIn(left)}</span>
}
