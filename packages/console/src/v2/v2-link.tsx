import { signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { VNode } from 'preact'
import { cluster } from '../cluster/cluster.ts'
import { addressOf } from '../route/route.ts'
import { words } from '../words/words.ts'
import { send } from './calls.ts'
import { v2RouteTo } from './node.ts'

/** Undefined until the page has asked. */
const isServed = signal<boolean | undefined>(undefined)

/** Leads to the keys of API 2 where the member serves it. */
export function V2Link(): VNode | null {
  const mayBeServed = cluster.value !== undefined && cluster.value.v2 !== 'closed'
  useEffect(() => {
    if (!mayBeServed || isServed.peek() !== undefined) return
    send('HEAD', '/').then(
      ({ status }) => {
        isServed.value = status !== 404
      },
      () => undefined, // no member answers, which the page says elsewhere
    )
  }, [mayBeServed])
  return mayBeServed && isServed.value === true ? (
    <a href={addressOf(v2RouteTo({}))}>{words.v2.keys}</a>
  ) : null
}
