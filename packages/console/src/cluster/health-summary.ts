import { words } from '../words/words.ts'
import { cluster, clusterFailure } from './cluster.ts'
import { healthOf, type Health } from './health.ts'

export interface HealthSummary {
  readonly tone: 'good' | 'warn' | 'bad' | 'waiting'
  readonly title: string
  readonly advice: string
}

const tones = {
  healthy: 'good',
  down: 'warn',
  notStarted: 'warn',
  nearlyFull: 'warn',
  noLeader: 'bad',
  corrupt: 'bad',
  full: 'bad',
} as const

/** Reads signals, so a component that calls it re-renders when the health changes. */
export function healthSummary(): HealthSummary {
  if (clusterFailure.value !== undefined) return { tone: 'bad', ...words.health.unreachable }
  const now = cluster.value
  if (now === undefined) return { tone: 'waiting', title: words.health.connecting, advice: '' }
  const health = healthOf(now.facts)
  return { tone: tones[health.is], ...healthTexts(health) }
}

function healthTexts(health: Health): { readonly title: string; readonly advice: string } {
  const { health: texts } = words
  switch (health.is) {
    case 'healthy':
      return texts.healthy(health.members)
    case 'noLeader':
      return texts.noLeader(health)
    case 'corrupt':
      return texts.corrupt(health.names)
    case 'full':
      return texts.full
    case 'down':
      return texts.down(health.names, health.spare)
    case 'notStarted':
      return texts.notStarted(health.names)
    case 'nearlyFull':
      return texts.nearlyFull(Math.round(100 * health.part))
  }
}
