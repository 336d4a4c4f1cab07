import { hexId } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import type { Cluster } from '../membership/cluster.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { DiskGuard } from './disk-guard.ts'
import { type PeerSpaceParts, peersSpace } from './peer-space.ts'

/** The pause after an attempt, in checks. A leader accepts no proposals while a transfer is pending. */
const PAUSE_CHECKS = 10

export interface FullLeaderParts extends PeerSpaceParts {
  readonly cluster: Pick<Cluster, 'id' | 'othersThan' | 'isLearner'>
  readonly diskGuard: Pick<DiskGuard, 'problem'>
  readonly loop: Pick<RaftLoop, 'isLeader' | 'matchOf' | 'transferLeader'>
  readonly spaceCheckMs: number
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Until `signal` aborts, transfers leadership whenever this member's disk is full and another voter's is not. A leader
 * has to append what the others forward, and the cluster would stall once its reserve is used up.
 */
export async function transferWhileFull(parts: FullLeaderParts, signal: AbortSignal): Promise<void> {
  const { memberId, diskGuard, loop, spaceCheckMs, clock, logger } = parts
  let checks = 1
  while (await clock.sleep(checks * spaceCheckMs, signal)) {
    checks = 1
    if (!loop.isLeader || diskGuard.problem === undefined) continue
    const transferee = await voterWithRoom(parts)
    if (transferee === undefined || !loop.isLeader || signal.aborted) continue
    logger.warn('the disk is full; transferring leadership', {
      'local-member-id': hexId(memberId),
      'transferee-member-id': hexId(transferee),
    })
    loop.transferLeader(transferee)
    checks = PAUSE_CHECKS
  }
}

/** The one with the longest log. A member that does not report on its disk is assumed to have room. */
async function voterWithRoom(parts: FullLeaderParts): Promise<bigint | undefined> {
  const { cluster, loop } = parts
  return (await peersSpace(parts))
    .filter(({ space }) => space === 'unsupported' || (space !== 'unreachable' && !space.isDiskFull))
    .map(({ id }) => id)
    .filter((id) => !cluster.isLearner(id))
    .sort((a, b) => (loop.matchOf(b) ?? 0) - (loop.matchOf(a) ?? 0))[0]
}
