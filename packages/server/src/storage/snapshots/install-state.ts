import type { AuthStore } from '@etcd-ts/auth'
import type { LeaseTable, Lessor } from '@etcd-ts/lease'
import type { MvccStore, WatchHub } from '@etcd-ts/mvcc'
import type { Scheduler } from '@etcd-ts/platform'
import type { Snapshot } from '@etcd-ts/raft'
import { parseSnapshot } from '@etcd-ts/v2store'
import type { Alarms } from '../../state-machine/apply/alarms.ts'
import type { Applier } from '../../state-machine/apply/applier.ts'
import type { Tokens } from '../../state-machine/auth/tokens.ts'
import type { WatchReviews } from '../../state-machine/auth/watch-reviews.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { VersionGate } from '../../consensus/membership/cluster-version.ts'
import type { AlarmOrigins } from '../../state-machine/quota/alarm-origins.ts'
import type { PeerTransport } from '../../consensus/raft/transport.ts'

/** The components whose state a snapshot replaces, and those that must be notified. */
export interface StateParts {
  readonly memberId: bigint
  readonly cluster: Cluster
  readonly store: MvccStore
  readonly lessor: Lessor
  readonly authStore: AuthStore
  readonly tokens: Tokens
  readonly watchReviews: WatchReviews
  readonly alarms: Alarms
  readonly alarmOrigins: AlarmOrigins
  readonly applier: Applier
  readonly watches: WatchHub
  readonly versionGate: VersionGate
  readonly bootstrapRecord: { forget(): void; discard(): Promise<void> }
  readonly transport: PeerTransport
  readonly scheduler: Scheduler
}

/**
 * Replaces the member's state with the data file at `path`, and its membership and Raft configuration with those of
 * `snapshot`.
 */
export async function installState(parts: StateParts, path: string, snapshot: Snapshot): Promise<void> {
  const { cluster, applier, versionGate, scheduler } = parts
  const v2 = await scheduler.run(parseSnapshot(snapshot.data ?? new Uint8Array()), { priority: 'raft' })
  await replaceRows(parts, path, () => {
    cluster.restoreV2(v2)
    applier.restored(snapshot.metadata)
  })
  if (cluster.version !== undefined) versionGate.set(cluster.version)
  parts.bootstrapRecord.forget()
  reconnectPeers(parts)
}

/** Connects to the current members. The old streams have announced a bootstrap record that no longer applies. */
export function reconnectPeers({ memberId, cluster, transport }: StateParts): void {
  transport.removeAllPeers()
  for (const { id, peerUrls } of cluster.othersThan(memberId)) transport.addPeer(id, peerUrls)
}

/**
 * Replaces only the member's database with the one at `path`, which has applied the log through `last`. No entry may
 * be applied concurrently. As after a restart, the database may then be ahead of the in-memory state until apply has
 * caught up.
 */
export function installDatabase(
  parts: StateParts,
  path: string,
  last: { readonly index: number; readonly term: number },
): Promise<void> {
  return replaceRows(parts, path, () => {
    parts.applier.consistentIndex = last.index
    parts.applier.consistentTerm = last.term
    parts.applier.replayIndex = last.index
  })
}

/** @param swapped called synchronously with the swap */
async function replaceRows(
  { store, lessor, authStore, tokens, watchReviews, alarms, alarmOrigins, applier, watches }: StateParts,
  path: string,
  swapped: () => void,
): Promise<void> {
  let leases: LeaseTable
  const reload = (): void => {
    alarms.reload()
    lessor.replace(leases)
    authStore.reload()
    tokens.usersReplaced()
    watchReviews.permissionsChanged()
    swapped()
    alarmOrigins.skippedTo(applier.consistentIndex)
    watches.storeReplaced()
  }
  await store.install(path, reload, function* (rows) {
    leases = yield* lessor.read(rows)
    return leases
  })
}
