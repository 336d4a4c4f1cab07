import type { RawNode, Status } from '@etcd-ts/raft'
import type { Logger } from '../log/index.ts'
import type { LogWriter } from './log-writer.ts'

export interface StalledDiskParts {
  readonly memberId: bigint
  readonly electionTimeoutMs: number
  readonly logger: Logger
}

/**
 * A leader whose log has finished no sync for an election timeout transfers leadership: the others can commit without it,
 * but its own clients would have to wait for its disk.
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
  logger.warn("the log's disk has stalled; transferring leadership", {
    'local-member-id': memberId.toString(16),
    'transferee-member-id': transferee.toString(16),
    stalled: `${stalledMs.toFixed(0)}ms`,
  })
  node.transferLeader(transferee)
}

/**
 * The active voter that has most of the leader's log. There may be none just after the leader has checked its quorum, because
 * that clears the list of active members.
 */
function pickTransferee({ id: leader, progress }: Status): bigint | undefined {
  let best: { readonly id: bigint; readonly match: number } | undefined
  for (const [id, { match, isLearner, recentActive }] of progress) {
    if (id === leader || isLearner || !recentActive) continue
    if (best === undefined || match > best.match) best = { id, match }
  }
  return best?.id
}
