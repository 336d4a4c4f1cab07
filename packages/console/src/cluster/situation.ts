import { words } from '../words/words.ts'
import { cluster, clusterFailure } from './cluster.ts'
import { healthTexts } from './health-texts.ts'
import { healthOf } from './health.ts'

/** How the cluster is, in a sentence, and what to do. */
export interface Situation {
  readonly tone: 'good' | 'warn' | 'bad' | 'waiting'
  readonly title: string
  readonly advice: string
}

const tones = {
  well: 'good',
  away: 'warn',
  notStarted: 'warn',
  nearlyFull: 'warn',
  noLeader: 'bad',
  corrupt: 'bad',
  full: 'bad',
} as const

/** For components: they are drawn again when it changes. */
export function situation(): Situation {
  if (clusterFailure.value !== undefined) return { tone: 'bad', ...words.health.unreachable }
  const now = cluster.value
  if (now === undefined) return { tone: 'waiting', title: words.health.asking, advice: '' }
  const health = healthOf(now.facts)
  return { tone: tones[health.is], ...healthTexts(health) }
}
