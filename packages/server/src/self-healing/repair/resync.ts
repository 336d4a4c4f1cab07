import { join } from 'node:path'
import { type Backend, removeDatabase } from '@etcd-ts/backend'
import { type Member, dataPaths } from '@etcd-ts/data-dir'
import type { Clock, Disk } from '@etcd-ts/platform'
import type { Wal } from '@etcd-ts/wal'
import type { ServerConfig } from '../../common/config/index.ts'
import { type StateRequestParts, requestState } from './state-request.ts'
import type { LeaseExpiry } from '../../state-machine/lease/lease-expiry.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { LeaderTransfer } from '../../consensus/membership/leader-transfer.ts'
import type { PeerReleases } from '../../consensus/membership/peer-releases.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type StateParts, installDatabase, reconnectPeers } from '../../storage/snapshots/install-state.ts'
import type { ReceivedSnapshots } from '../../storage/snapshots/received-snapshots.ts'

/** The data that the last resync has replaced. Hashes cannot tell whether the majority was right. */
const KEPT_NAME = 'db.diverged'

export interface ResyncParts extends StateParts, StateRequestParts {
  readonly config: Pick<ServerConfig, 'dataDir'>
  readonly cluster: Cluster
  readonly backend: Backend
  readonly disk: Disk
  readonly wal: Wal
  readonly loop: RaftLoop
  readonly snapshotInbox: ReceivedSnapshots
  readonly leaderTransfer: Pick<LeaderTransfer, 'toOneOf'>
  readonly leaseExpiry: Pick<LeaseExpiry, 'termStarted'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly heartbeatMs: number
  readonly requestTimeoutMs: number
  readonly clock: Clock
}

interface Fetch {
  /** Given for a database that has diverged, and omitted for a corrupt one. */
  readonly keptPath?: string
  readonly signal: AbortSignal
}

/** Replaces a running member's database with a peer's. The log is kept, so the member retains its identity and its vote. */
export class Resync {
  readonly #parts: ResyncParts

  constructor(parts: ResyncParts) {
    this.#parts = parts
  }

  /** Replaces a database that differs from the majority's. @returns the path that the old one has now, unless the peer runs etcd */
  async resyncFrom(peer: Member, signal: AbortSignal): Promise<string | undefined> {
    const keptPath = join(dataPaths(this.#parts.config.dataDir).snap, KEPT_NAME)
    return (await this.#fetchFrom(peer, { keptPath, signal })) ? keptPath : undefined
  }

  /** Replaces a corrupt database, while the member keeps voting and appending. @returns as `#fetchFrom` */
  async repairFrom(peer: Member, signal: AbortSignal): Promise<boolean> {
    const { leaderTransfer, peerReleases } = this.#parts
    // A corrupt leader can send no snapshots, so a follower that needs one would stay behind until another member leads.
    await leaderTransfer.toOneOf([peer])
    if (peerReleases.releaseOf(peer.id)?.isEtcdTs === false) return false
    return this.#fetchFrom(peer, { signal })
  }

  /**
   * Apply is suspended from the request until the new database is installed. @returns false if the peer cannot send
   * its database
   */
  async #fetchFrom(other: Member, fetch: Fetch): Promise<boolean> {
    let replacing = Promise.resolve(false)
    await this.#parts.loop.betweenEntries(async () => {
      replacing = this.#replace(other, fetch)
      await replacing.catch(() => undefined) // rethrown below, since the failure is not fatal to the member
    })
    return replacing
  }

  async #replace(other: Member, fetch: Fetch): Promise<boolean> {
    const parts = this.#parts
    const { keptPath, signal } = fetch
    // With an index, a peer whose own data is in doubt refuses. Only a comparison of hashes may overrule that.
    const options =
      keptPath !== undefined
        ? {}
        : { indexMin: Math.max(parts.loop.appliedIndex, parts.applier.consistentIndex) }
    const received = await parts.snapshotInbox.receivedFrom(other.id, () =>
      requestState(other, parts, { ...options, signal }),
    )
    if (received === undefined) return false
    const { path, last } = received
    // Each further attempt would leave another copy.
    await this.#prepare(last.index, fetch).catch(async (error: unknown) => {
      await removeDatabase(parts.disk, path)
      throw error
    })
    await installDatabase(parts, path, last)
    // That has demoted the lessor, also on a leader.
    parts.leaseExpiry.termStarted(last.term)
    return true
  }

  /** Readies the member for a database that has applied the log through `index`. */
  async #prepare(index: number, { keptPath, signal }: Fetch): Promise<void> {
    const { loop, wal, backend, bootstrapRecord, clock, heartbeatMs, requestTimeoutMs } = this.#parts
    // The database must never be ahead of the durable log. Raft's own commit index may cover entries that have yet to
    // replace those in the WAL.
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs
    while (loop.writtenState.commit < index) {
      if (clock.monotonicMs() > deadlineMs) throw new Error(`entry ${index} did not arrive in time`)
      await clock.sleep(heartbeatMs, signal)
      signal.throwIfAborted()
    }
    await wal.sync()
    if (keptPath === undefined) return
    await backend.commit()
    await backend.link(keptPath)
    await bootstrapRecord.discard()
    reconnectPeers(this.#parts)
  }
}
