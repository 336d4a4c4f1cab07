import { hexId } from '@etcd-ts/api'
import { holdsV2Data } from '@etcd-ts/data-dir'
import type { Clock } from '@etcd-ts/platform'
import { type DriverLog, type Message, MessageType } from '@etcd-ts/raft'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { PeerReleases } from '../../consensus/membership/peer-releases.ts'
import type { OutgoingFilter } from '../../consensus/raft/driven-parts.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { holdsV2Call, v2ProposalIn } from '../../consensus/raft/v2-entries.ts'

const ERROR_INTERVAL_MS = 10_000

export interface V2BarrierParts {
  readonly cluster: Pick<Cluster, 'v2' | 'member'>
  readonly peerReleases: Pick<PeerReleases, 'withoutV2'>
  readonly log: DriverLog
  readonly loop: Pick<RaftLoop, 'appliedIndex'>
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Keeps v2 entries and v2 data away from members of etcd 3.6 or later. Such a member gets a snapshot instead of a log
 * with v2 entries. While the cluster has v2 data it gets neither, and waits.
 *
 * Withholding a message is safe, because Raft treats it as lost.
 */
export class V2Barrier implements OutgoingFilter {
  readonly #parts: V2BarrierParts
  #loggedMs = -Infinity

  constructor(parts: V2BarrierParts) {
    this.#parts = parts
  }

  passes({ type, to, entries }: Message): boolean {
    const { cluster, peerReleases, log, loop } = this.#parts
    const isSnapshot = type === MessageType.MsgSnap
    if ((entries.length === 0 && !isSnapshot) || peerReleases.withoutV2(to) === undefined) return true
    if (type === MessageType.MsgProp) return !entries.some(holdsV2Call)
    const hasData = holdsV2Data(cluster.v2)
    const applied = hasData
      ? undefined
      : entries.findLast((entry) => entry.index <= loop.appliedIndex && v2ProposalIn(entry) !== undefined)
    if (applied !== undefined) {
      // Raft's next attempt is then a snapshot.
      log.compact(applied.index)
      return false
    }
    // Attributes and versions that no snapshot can replace yet are sent: committing them may need this member.
    if (isSnapshot ? !hasData : !entries.some(holdsV2Call)) return true
    this.#logWithheld(to)
    return false
  }

  #logWithheld(id: bigint): void {
    const { cluster, peerReleases, clock, logger } = this.#parts
    if (clock.monotonicMs() - this.#loggedMs < ERROR_INTERVAL_MS) return
    this.#loggedMs = clock.monotonicMs()
    logger.error(
      'not replicating to a member whose release of etcd cannot hold the v2 data of this cluster',
      {
        'remote-peer-id': hexId(id),
        'remote-peer-server-version': peerReleases.withoutV2(id),
        advice:
          cluster.member(id)?.name === ''
            ? 'delete all v2 keys, users and roles, or run etcd-ts on that member, or remove it'
            : 'run etcd-ts on that member, or remove it',
      },
    )
  }
}
