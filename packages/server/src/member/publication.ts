import { hexId } from '@etcd-ts/api'
import { attributesJson, isOfRestore } from '@etcd-ts/data-dir'
import type { Clock } from '@etcd-ts/platform'
import type { RaftLog } from '@etcd-ts/raft'
import { MIN_CLUSTER_VERSION, type ServerConfig } from '../common/config/index.ts'
import type { Cluster } from '../consensus/membership/cluster.ts'
import type { VersionGate } from '../consensus/membership/cluster-version.ts'
import {
  type PeerVersion,
  type PeerVersionsParts,
  isEtcdFrom,
  needsV2Form,
  peerVersions,
} from '../consensus/membership/peer-versions.ts'
import type { Proposer } from '../consensus/raft/proposer.ts'
import type { RaftLoop } from '../consensus/raft/raft-loop.ts'
import type { Tasks } from '../consensus/raft/tasks.ts'

/** Delay between attempts. A proposal can fail immediately, and the loop must not spin. */
const RETRY_MS = 50
/** Clients are not served yet, so a member that is down must not cost a whole request timeout. */
const PEER_TIMEOUT_MS = 1000
const VERSION_POLL_MS = 500

export interface PublicationParts extends PeerVersionsParts {
  readonly loop: Pick<RaftLoop, 'catchUp'>
  readonly versionGate: Pick<VersionGate, 'opened'>
  readonly proposer: Pick<Proposer, 'putV2' | 'publish'>
  readonly config: Pick<ServerConfig, 'name' | 'advertiseClientUrls'>
  readonly tasks: Pick<Tasks, 'track'>
  readonly clock: Clock
}

/**
 * Publishes the member's name and client URLs through Raft, once the cluster version is known. Retries until applied
 * locally or `signal` aborts.
 */
export async function publish(parts: PublicationParts, signal: AbortSignal): Promise<void> {
  const { memberId, loop, versionGate, clock, logger } = parts
  while (!signal.aborted) {
    try {
      // The form of the entry depends on the cluster's current version, not on one that is being replayed.
      await loop.catchUp()
      await versionGate.opened(signal)
      if (!signal.aborted) await propose(parts, signal)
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

/**
 * Whether the applied state has been current at some time since the member was added. An earlier state may predate
 * `auth enable`. Only the member itself publishes its client URLs, so that entry follows all that were committed before it
 * first started. The state of a restore counts too: it was current when it was saved, with the permissions of that time.
 */
export function hasBeenCurrent({
  memberId,
  cluster,
  log,
  loop,
}: {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'member'>
  readonly log: Pick<RaftLog, 'base'>
  readonly loop: Pick<RaftLoop, 'appliedIndex'>
}): boolean {
  const { base } = log
  if (isOfRestore(base) && loop.appliedIndex === base.index) return true
  return (cluster.member(memberId)?.clientUrls.length ?? 0) > 0
}

async function propose(parts: PublicationParts, signal: AbortSignal): Promise<void> {
  const { memberId, cluster, proposer, config, tasks, requestTimeoutMs, logger } = parts
  const attributes = { name: config.name, clientUrls: config.advertiseClientUrls.map((url) => url.text) }
  // A new cluster has the minimum version until all members have responded, whatever they run.
  const isUndecided = cluster.version === MIN_CLUSTER_VERSION
  const peers = isUndecided ? await askPeers(parts) : []
  const path = `/0/members/${hexId(memberId)}/attributes`
  if (needsV2Form(cluster.version ?? MIN_CLUSTER_VERSION, peers)) {
    await proposer.putV2(path, attributesJson(attributes))
    if (isUndecided) tasks.track(repeatForEtcd37(parts, signal))
  } else await proposer.publish({ memberID: memberId, memberAttributes: attributes })
  logger.info('published local member to cluster through raft', {
    'local-member-id': hexId(memberId),
    'local-member-attributes': attributesJson(attributes),
    'request-path': path,
    'cluster-id': hexId(cluster.id),
    'publish-timeout': `${requestTimeoutMs / 1000}s`,
  })
}

/** Publishes again if a member that started late turns out to run etcd 3.7, which has skipped the v2 request. */
async function repeatForEtcd37(parts: PublicationParts, signal: AbortSignal): Promise<void> {
  const { cluster, clock } = parts
  while (cluster.version === MIN_CLUSTER_VERSION) if (!(await clock.sleep(VERSION_POLL_MS, signal))) return
  if ((await askPeers(parts)).some((peer) => isEtcdFrom(peer, 7))) await publish(parts, signal)
}

function askPeers(parts: PublicationParts): Promise<(PeerVersion | undefined)[]> {
  return peerVersions({ ...parts, requestTimeoutMs: PEER_TIMEOUT_MS })
}
