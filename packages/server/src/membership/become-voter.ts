import { hexId } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import type { Cluster } from './cluster.ts'
import type { Reconfiguration } from './reconfiguration.ts'

const RETRY_MS = 1000

export interface VoteParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'isLearner'>
  readonly reconfiguration: Pick<Reconfiguration, 'promote'>
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Has a learner ask for its vote until it has it, or `signal` aborts. The leader refuses as long as the learner lacks data, or as
 * the cluster could lose its quorum.
 */
export async function becomeVoter(parts: VoteParts, signal: AbortSignal): Promise<void> {
  const { memberId, cluster, reconfiguration, clock, logger } = parts
  while (!signal.aborted && cluster.isLearner(memberId)) {
    try {
      await reconfiguration.promote(memberId)
    } catch (error) {
      logger.info('waiting for a vote', { 'local-member-id': hexId(memberId), reason: messageOf(error) })
    }
    await clock.sleep(RETRY_MS, signal)
  }
}
