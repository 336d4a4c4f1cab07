import type { RawNode, Status } from '@etcd-ts/raft'
import type { Logger } from '../log/index.ts'
import type { LogWriter } from './log-writer.ts'

export interface StalledDiskParts {
  readonly memberId: bigint
  readonly electionTimeoutMs: number
  readonly logger: Logger
}

/**
 * Transfers leadership if no WAL sync has completed for an election timeout. The followers can still commit without
 * this member, but its own clients would be blocked on its disk.
 */
export function transferIfDiskStalled(
  node: RawNode,
  writer: LogWriter,
  { electionTimeoutMs, memberId, logger }: StalledDiskParts,
): void {
  const stalledMs = writer.stalledMs()
  if (stalledMs < electionTimeoutMs) return
  const transferee = pickTransferee(node.status())
  if (transferee === undefined) return
  writer.stallHandled()
  logger.warn('WAL sync has stalled; transferring leadership', {
    'local-member-id': memberId.toString(16),
    'transferee-member-id': transferee.toString(16),
    stalled: `${stalledMs.toFixed(0)}ms`,
  })
  node.transferLeader(transferee)
}

/**
 * Picks the recently active voter with the highest match index. There may be none right after a quorum check, which
 * resets `recentActive`.
 */
function pickTransferee({ id: leader, progress }: Status): bigint | undefined {
  let best: { readonly id: bigint; readonly match: number } | undefined
  for (const [id, { match, isLearner, recentActive }] of progress) {
    if (id === leader || isLearner || !recentActive) continue
    if (best === undefined || match > best.match) best = { id, match }
  }
  return best?.id
}
