import { hexId } from '@etcd-ts/api'
import { attributesJson } from '@etcd-ts/data-dir'
import type { Clock } from '@etcd-ts/platform'
import type { ServerConfig } from '../config/index.ts'
import type { Logger } from '../log/index.ts'
import type { Cluster } from '../membership/cluster.ts'
import type { Proposer } from '../raft/proposer.ts'

/** Delay between attempts. A proposal can fail immediately, and the loop must not spin. */
const RETRY_MS = 50

export interface PublicationParts {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'id'>
  readonly proposer: Pick<Proposer, 'putV2'>
  readonly config: Pick<ServerConfig, 'name' | 'advertiseClientUrls'>
  readonly requestTimeoutMs: number
  readonly clock: Clock
  readonly logger: Logger
}

/** Publishes the member's name and client URLs through Raft. Retries until applied locally or `signal` aborts. */
export async function publish(parts: PublicationParts, signal: AbortSignal): Promise<void> {
  const { memberId, cluster, proposer, config, requestTimeoutMs, clock, logger } = parts
  const path = `/0/members/${hexId(memberId)}/attributes`
  const clientUrls = config.advertiseClientUrls.map((url) => url.text)
  const attributes = attributesJson({ name: config.name, clientUrls })
  while (!signal.aborted) {
    try {
      await proposer.putV2(path, attributes)
      logger.info('published local member to cluster through raft', {
        'local-member-id': hexId(memberId),
        'local-member-attributes': attributes,
        'request-path': path,
        'cluster-id': hexId(cluster.id),
        'publish-timeout': `${requestTimeoutMs / 1000}s`,
      })
      return
    } catch (error) {
      if (signal.aborted) return
      logger.warn('failed to publish local member to cluster through raft', {
        'local-member-id': hexId(memberId),
        error: String(error),
      })
      await clock.sleep(RETRY_MS, signal)
    }
  }
}
