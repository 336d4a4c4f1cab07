import { hexId } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from './cluster.ts'

const RETRY_MS = 1000

export interface VoteParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'isLearner'>
  readonly reconfiguration: { promote(id: bigint): Promise<unknown> }
  readonly diskGuard: { measure(): void; checkRoom(cost: number): void }
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Requests this learner's promotion until it succeeds or `signal` aborts. The leader rejects it while the learner has
 * not caught up, or while promoting it would endanger the quorum.
 */
export async function becomeVoter(parts: VoteParts, signal: AbortSignal): Promise<void> {
  const { memberId, cluster, reconfiguration, diskGuard, clock, logger } = parts
  while (!signal.aborted && cluster.isLearner(memberId)) {
    try {
      // A voter that cannot append counts against the quorum. As the second voter, it would stall the cluster.
      diskGuard.measure()
      diskGuard.checkRoom(1)
      await reconfiguration.promote(memberId)
    } catch (error) {
      logger.info('waiting to be promoted to a voting member', {
        'local-member-id': hexId(memberId),
        reason: messageOf(error),
      })
    }
    await clock.sleep(RETRY_MS, signal)
  }
}
