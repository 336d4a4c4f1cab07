import { etcdserverpb, hexId } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { type Member } from '@etcd-ts/data-dir'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { Wal } from '@etcd-ts/wal'
import type { CorruptionChecks } from '../../state-machine/corruption/corruption-checks.ts'
import { clearSuspect, isSuspect, markSuspect } from '../../state-machine/corruption/suspect.ts'
import { type StateRequestParts, requestState } from './state-request.ts'
import type { LeaseExpiry } from '../../state-machine/lease/lease-expiry.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { LeaderTransfer } from '../../consensus/membership/leader-transfer.ts'
import type { PeerReleases } from '../../consensus/membership/peer-releases.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type StateParts, installDatabase, reconnectPeers } from '../../storage/snapshots/install-state.ts'
import type { ReceivedSnapshots } from '../../storage/snapshots/received-snapshots.ts'

const { DEACTIVATE } = etcdserverpb.AlarmAction
const { CORRUPT } = etcdserverpb.AlarmType
const POLL_INTERVAL_MS = 1000

export interface ResyncParts extends StateParts, StateRequestParts {
  readonly cluster: Cluster
  readonly backend: Backend
  readonly wal: Wal
  readonly loop: RaftLoop
  readonly snapshotInbox: ReceivedSnapshots
  readonly corruptionChecks: Pick<CorruptionChecks, 'majority'>
  readonly leaderTransfer: Pick<LeaderTransfer, 'toOneOf'>
  readonly leaseExpiry: Pick<LeaseExpiry, 'termStarted'>
  readonly proposer: Pick<Proposer, 'alarm'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly heartbeatMs: number
  readonly requestTimeoutMs: number
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Replaces this member's database with a peer's after an operator has disarmed its CORRUPT alarm, if it still differs
 * from the majority. The log is kept, so the member retains its identity and its vote.
 */
export class Resync {
  readonly #parts: ResyncParts

  constructor(parts: ResyncParts) {
    this.#parts = parts
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, backend, logger } = this.#parts
    while (await clock.sleep(POLL_INTERVAL_MS, signal)) {
      try {
        if (isSuspect(backend)) await this.#renew(signal)
      } catch (error) {
        if (!signal.aborted) logger.warn('failed to resync the database', { error: messageOf(error) })
      }
    }
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const { memberId, cluster, backend, corruptionChecks, leaderTransfer, alarms, proposer, logger } =
      this.#parts
    const majority = await corruptionChecks.majority()
    const fields = { 'local-member-id': hexId(memberId) }
    if (majority === undefined) {
      clearSuspect(backend)
      logger.error('cannot resync the database; no majority of members has the same data', fields)
      return
    }
    if (majority.includes(memberId)) {
      clearSuspect(backend)
      logger.info('the data of this member matches the majority', fields)
      // A check that started before the resync may have raised the alarm again for the old data.
      const alarm = alarms.list(CORRUPT).find(({ memberID }) => memberID === memberId)
      if (alarm !== undefined) await proposer.alarm({ action: DEACTIVATE, ...alarm })
      return
    }
    const others = cluster.members().filter(({ id }) => majority.includes(id))
    await leaderTransfer.toOneOf(others)
    for (const other of others) {
      if (!(await this.#fetchFrom(other, signal))) continue
      logger.info('resynced the database', { ...fields, 'remote-member-id': hexId(other.id) })
      markSuspect(backend) // the next round verifies the new database
      return
    }
    if (signal.aborted) return
    clearSuspect(backend)
    logger.error(
      'only members that run etcd have the correct data: remove this member and add it again',
      fields,
    )
  }

  /** Replaces a corrupt database, while the member keeps voting and appending. @returns as `#fetchFrom` */
  async repairFrom(peer: Member, signal: AbortSignal): Promise<boolean> {
    const { leaderTransfer, peerReleases } = this.#parts
    // A corrupt leader can send no snapshots, so a follower that needs one would stay behind until another member leads.
    await leaderTransfer.toOneOf([peer])
    if (peerReleases.releaseOf(peer.id)?.isEtcdTs === false) return false
    return this.#fetchFrom(peer, signal)
  }

  /**
   * Apply is suspended from the request until the new database is installed. @returns false if the peer cannot send
   * its database
   */
  async #fetchFrom(other: Member, signal: AbortSignal): Promise<boolean> {
    let replacing = Promise.resolve(false)
    await this.#parts.loop.betweenEntries(async () => {
      replacing = this.#replace(other, signal)
      await replacing.catch(() => undefined) // rethrown below, since the failure is not fatal to the member
    })
    return replacing
  }

  async #replace(other: Member, signal: AbortSignal): Promise<boolean> {
    const parts = this.#parts
    const { loop, wal, clock, heartbeatMs, requestTimeoutMs, snapshotInbox } = parts
    // With an index, a peer whose own data is in doubt refuses. Only a comparison of hashes may overrule that.
    const options = isSuspect(parts.backend)
      ? {}
      : { indexMin: Math.max(parts.loop.appliedIndex, parts.applier.consistentIndex) }
    const received = await snapshotInbox.receivedFrom(other.id, () =>
      requestState(other, parts, { ...options, signal }),
    )
    if (received === undefined) return false
    const { path, last } = received
    // The database must never be ahead of the durable log. Raft's own commit index may cover entries that have yet to
    // replace those in the WAL.
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs
    while (loop.writtenState.commit < last.index) {
      if (clock.monotonicMs() > deadlineMs) throw new Error(`entry ${last.index} did not arrive in time`)
      await clock.sleep(heartbeatMs, signal)
      signal.throwIfAborted()
    }
    await wal.sync()
    if (isSuspect(parts.backend)) {
      await parts.bootstrapRecord.discard()
      reconnectPeers(parts)
    }
    await installDatabase(parts, path, last)
    // That has demoted the lessor, also on a leader.
    parts.leaseExpiry.termStarted(last.term)
    return true
  }
}
