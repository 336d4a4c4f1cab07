import type { VNode } from 'preact'
import { live } from '../feed/live.ts'
import { addressOf } from '../route/route.ts'
import { ClearAlarm } from './clear-alarm.tsx'
import { cluster } from './cluster.ts'
import { situation } from './situation.ts'

/** The first thing to read: how the cluster is. */
export function Headline(): VNode {
  const { tone, title, advice } = situation()
  const alarms = cluster.value?.facts.alarms ?? []
  return (
    <div class={`headline ${tone}`} role="status">
      <h1>{title}</h1>
      <p>{advice}</p>
      {alarms.length > 0 && live.value?.rights.isRoot === true && <ClearAlarm alarms={alarms} />}
    </div>
  )
}

/** The same on all other pages, where something is wrong. */
export function Trouble(): VNode {
  const { tone, title } = situation()
  return (
    <div role="status">
      {(tone === 'warn' || tone === 'bad') && (
        <a class={`trouble ${tone}`} href={addressOf({ page: 'cluster' })}>
          {title}
        </a>
      )}
    </div>
  )
}
