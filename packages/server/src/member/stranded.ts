import type { Clock } from '@etcd-ts/platform'
import type { Cluster } from '../consensus/membership/cluster.ts'
import type { DiskGuard } from '../state-machine/quota/disk-guard.ts'
import type { RaftLoop } from '../consensus/raft/raft-loop.ts'

export interface StrandedParts {
  readonly memberId: bigint
  readonly isRestart: boolean
  readonly cluster: Pick<Cluster, 'version' | 'voters'>
  readonly loop: Pick<RaftLoop, 'leader' | 'committedIndex' | 'appliedIndex'>
  readonly diskGuard: Pick<DiskGuard, 'problem'>
  readonly electionTimeoutMs: number
  readonly clock: Clock
}

/**
 * Waits until a restarted member has replayed its log, but cannot become ready for lack of a leader or of disk space.
 * Call it when the Raft loop starts.
 *
 * A member that is only catching up does not count: its clients are better off waiting, or with another member.
 *
 * @returns false if `signal` aborts first
 */
export async function untilStranded(parts: StrandedParts, signal: AbortSignal): Promise<boolean> {
  const { memberId, isRestart, cluster, loop, diskGuard, electionTimeoutMs, clock } = parts
  if (!isRestart) return false
  const replayIndex = loop.committedIndex
  while (await clock.sleep(electionTimeoutMs, signal)) {
    if (loop.appliedIndex < replayIndex || cluster.version === undefined) continue
    // The only voter needs nobody's vote, however slowly its disk saves its own.
    const lacksQuorum = loop.leader === 0n && cluster.voters().some(({ id }) => id !== memberId)
    if (lacksQuorum || diskGuard.problem !== undefined) return true
  }
  return false
}
