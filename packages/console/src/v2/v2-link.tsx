import { signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { VNode } from 'preact'
import { cluster } from '../cluster/cluster.ts'
import { addressOf } from '../route/route.ts'
import { words } from '../words/words.ts'
import { send } from './calls.ts'
import { v2RouteTo } from './node.ts'

/** Whether the member serves the v2 API. Undefined until that has been probed. */
const isServed = signal<boolean | undefined>(undefined)

/** A link to the v2 keys, shown only if the member serves the v2 API. */
export function V2Link(): VNode | null {
  const mayBeServed = cluster.value !== undefined && cluster.value.v2 !== 'closed'
  useEffect(() => {
    if (!mayBeServed || isServed.peek() !== undefined) return
    send('HEAD', '/').then(
      ({ status }) => {
        isServed.value = status !== 404
      },
      () => undefined, // the health banner reports the outage
    )
  }, [mayBeServed])
  return mayBeServed && isServed.value === true ? (
    <a href={addressOf(v2RouteTo({}))}>{words.v2.keys}</a>
  ) : null
}
