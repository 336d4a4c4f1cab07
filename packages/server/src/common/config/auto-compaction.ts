import { parseDuration } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { ConfigError } from './diagnostics.ts'

export type AutoCompaction =
  | { readonly mode: 'off' }
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  | { readonly mode: 'revision'; readonly retentionRevisions: number }

const HOUR_MS = 3_600_000

/**
 * Interprets the retention according to the mode. A bare number means hours or revisions. In revision mode, a
 * duration is taken as its count of nanoseconds. A retention of 0 or an empty mode disables auto-compaction.
 *
 * @param mode already validated
 * @throws ConfigError
 */
export function parseAutoCompaction(mode: string, retention: string): AutoCompaction {
  const count = /^\+?\d+$/.test(retention) ? Number(retention) : undefined
  const ns = count === undefined ? readRetention(retention) : undefined
  if (mode === 'periodic') {
    const retentionMs = ns === undefined ? (count ?? 0) * HOUR_MS : ns / 1e6
    return retentionMs <= 0 ? { mode: 'off' } : { mode: 'periodic', retentionMs }
  }
  const retentionRevisions = mode === 'revision' ? (count ?? ns ?? 0) : 0
  return retentionRevisions <= 0 ? { mode: 'off' } : { mode: 'revision', retentionRevisions }
}

function readRetention(text: string): number {
  try {
    return Number(parseDuration(text))
  } catch (error) {
    throw new ConfigError(`error parsing CompactionRetention: ${messageOf(error)}`, { cause: error })
  }
}
