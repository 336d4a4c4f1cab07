import { ApiError, COMPAT_VERSION, etcdserverpb } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import type { Backend } from '@etcd-ts/backend'
import type { Method } from '@etcd-ts/grpc'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Clock, Scheduler } from '@etcd-ts/platform'
import { type Alarms, alarmName } from '../../state-machine/apply/alarms.ts'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import { CORRUPT_DATABASE } from './corruption-status.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Downgrades } from '../../consensus/membership/downgrade.ts'
import type { LeaderTransfer } from '../../consensus/membership/leader-transfer.ts'
import type { StorageVersion } from '../../consensus/membership/storage-version.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { Quota } from '../../state-machine/quota/quota.ts'
import type { Defragmenter } from '../../state-machine/quota/defragmenter.ts'
import { NOT_READY, stallError } from '../condition.ts'
import type { DiskGuard } from '../../state-machine/quota/disk-guard.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import { type HeaderSource, fullHeader } from './header.ts'
import { callerGone, unaryAsync } from './respond.ts'
import { Slots } from '../../common/slots.ts'
import { snapshotMethod } from './snapshot-stream.ts'
import type { BackupAccessParts, V2Users } from './v2-backup.ts'
import type { SelfHealingState } from '../self-healing-state.ts'

export interface MaintenanceParts extends HeaderSource {
  readonly config: Pick<ServerConfig, 'quotaBackendBytes'> & BackupAccessParts['config']
  readonly v2Users: V2Users
  readonly cluster: Cluster
  readonly loop: RaftLoop
  readonly proposer: Proposer
  readonly applier: { readonly replayIndex: number }
  readonly store: MvccStore
  readonly backend: Backend
  readonly quota: Pick<Quota, 'sizeBytes' | 'inUseBytes'>
  readonly diskGuard: Pick<DiskGuard, 'problem' | 'checkWritable' | 'unlessWaiting'>
  readonly selfHealing: Pick<SelfHealingState, 'condition' | 'repairState'>
  readonly tasks: Pick<Tasks, 'signal'>
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly alarms: Alarms
  readonly defragmenter: Pick<Defragmenter, 'defragment'>
  readonly authStore: AuthStore
  readonly requesters: Requesters
  readonly storageVersion: Pick<StorageVersion, 'current'>
  readonly downgrades: Downgrades
  readonly leaderTransfer: LeaderTransfer
  readonly logger: Logger
  readonly metrics: Counters
}

function alarmText(alarm: etcdserverpb.AlarmMember): string {
  return `memberID:${alarm.memberID} alarm:${alarmName(alarm.alarm)} `
}

export function maintenanceService(parts: MaintenanceParts): [path: string, method: Method][] {
  const { memberId, cluster, loop, proposer, store, alarms, authStore, requesters } = parts
  const { downgrades, leaderTransfer, config, storageVersion } = parts
  const service = etcdserverpb.MaintenanceService
  // Each of these would gain nothing from running concurrently: they share one thread or one lock.
  const defragmentations = new Slots(1)
  const hashes = new Slots(1)
  const historyHashes = new Slots(1)
  return [
    unaryAsync(service.Alarm, async (request, call) => {
      const requester = requesters.of(call)
      if (request.action !== etcdserverpb.AlarmAction.GET) authStore.checkRoot(requester)
      alarms.checkRoom(request)
      const { result, revision } = await proposer.alarm(request, requester)
      return { header: fullHeader(parts, revision), alarms: result }
    }),

    unaryAsync(service.Status, () => {
      const errors = alarms.list().map(alarmText)
      if (loop.leader === 0n) errors.unshift('etcdserver: no leader')
      const { condition } = parts.selfHealing
      if (condition.is === 'joining') errors.push(NOT_READY)
      if (parts.selfHealing.repairState !== undefined) errors.push(CORRUPT_DATABASE.message)
      const { problem } = parts.diskGuard
      if (problem !== undefined) errors.push(problem)
      else if (condition.stall !== undefined) errors.push(stallError(memberId, condition).message)
      return {
        header: fullHeader(parts),
        version: COMPAT_VERSION,
        dbSize: parts.quota.sizeBytes,
        dbSizeInUse: parts.quota.inUseBytes,
        leader: loop.leader,
        raftIndex: loop.committedIndex,
        raftTerm: loop.term,
        raftAppliedIndex: loop.appliedIndex,
        errors,
        isLearner: cluster.isLearner(memberId),
        storageVersion: storageVersion.current,
        // Clients that decode it as a number reject anything larger.
        dbSizeQuota: Math.min(config.quotaBackendBytes, Number.MAX_SAFE_INTEGER),
        downgradeInfo: cluster.downgrade,
      }
    }),

    unaryAsync(service.Defragment, async (_, call) => {
      await defragmentations.run(() => defragment(parts), callerGone(call))
      return {}
    }),

    unaryAsync(service.Hash, (_, call) => {
      // Take the header first: the hash covers the state at its start.
      const hash = async () => ({ header: fullHeader(parts), hash: await store.hash() })
      return hashes.run(hash, callerGone(call))
    }),

    unaryAsync(service.HashKV, async (request, call) => {
      const { hash, revision, compactRevision } = await historyHashes.run(
        () => store.hashKv(request.revision),
        callerGone(call),
      )
      // Writes continue during the hash, so for revision 0 the header must report which revision was hashed.
      const header = fullHeader(parts, request.revision === 0n ? revision : store.revision)
      return { header, hash, compactRevision, hashRevision: revision }
    }),

    [service.Snapshot.path, snapshotMethod(parts)],

    unaryAsync(service.MoveLeader, async (request, call) => {
      await leaderTransfer.move(request.targetID, call)
      return {}
    }),

    unaryAsync(service.Downgrade, async ({ action, version }) => {
      const { VALIDATE, ENABLE, CANCEL } = etcdserverpb.DowngradeAction
      switch (action) {
        case VALIDATE:
          return { header: fullHeader(parts), version: await downgrades.validate(version) }
        case ENABLE:
          return { header: fullHeader(parts), version: await downgrades.enable(version) }
        case CANCEL:
          return { header: fullHeader(parts), version: await downgrades.cancel() }
        default:
          throw new ApiError('unknownMethod')
      }
    }),
  ]
}

/**
 * A defragmentation begins with a commit. If that has to wait for room, it is abandoned rather than run later.
 * A shutdown abandons it too, because closing the backend would wait for the whole copy.
 */
async function defragment({ defragmenter, diskGuard, tasks }: MaintenanceParts): Promise<void> {
  diskGuard.checkWritable('data')
  const abandoned = new AbortController()
  try {
    await diskGuard.unlessWaiting(defragmenter.defragment(AbortSignal.any([abandoned.signal, tasks.signal])))
  } catch (error) {
    throw tasks.signal.aborted ? new ApiError('stopped', { cause: error }) : error
  } finally {
    abandoned.abort()
  }
}
