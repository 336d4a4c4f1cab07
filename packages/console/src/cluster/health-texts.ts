import type { Health } from './health.ts'
import { words } from '../words/words.ts'

/** What is said of the cluster's health, and what one can do. */
export function healthTexts(health: Health): { readonly title: string; readonly advice: string } {
  const { health: texts } = words
  switch (health.is) {
    case 'well':
      return texts.well(health.members)
    case 'noLeader':
      return texts.noLeader(health)
    case 'corrupt':
      return texts.corrupt(health.names)
    case 'full':
      return texts.full
    case 'away':
      return texts.away(health.names, health.spare)
    case 'notStarted':
      return texts.notStarted(health.names)
    case 'nearlyFull':
      return texts.nearlyFull(Math.round(100 * health.part))
  }
}
