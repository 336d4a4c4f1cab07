import { COMPAT_VERSION } from '@etcd-ts/api'
import { AuthStore, Passwords } from '@etcd-ts/auth'
import type { Lessor } from '@etcd-ts/lease'
import { type MvccStore, WatchHub } from '@etcd-ts/mvcc'
import { Activity } from '../api/activity/activity.ts'
import { Alarms } from '../state-machine/apply/alarms.ts'
import { Applier } from '../state-machine/apply/applier.ts'
import { ForwardedTxns } from '../state-machine/apply/forwarded-txns.ts'
import { SlowApplies } from '../state-machine/apply/slow-applies.ts'
import { Audit } from '../state-machine/audit/audit.ts'
import { Access } from '../state-machine/auth/access.ts'
import { Grants } from '../state-machine/auth/grants.ts'
import { openTokens } from '../state-machine/auth/open-tokens.ts'
import { WatchReviews } from '../state-machine/auth/watch-reviews.ts'
import { Requesters } from '../state-machine/auth/requesters.ts'
import { BootstrapRecord } from '../storage/bootstrap/bootstrap-record.ts'
import type { OpenStorage } from '../storage/bootstrap/open-storage.ts'
import { during } from '../storage/bootstrap/start-failure.ts'
import type { ServerConfig } from '../common/config/index.ts'
import { CorruptionChecks } from '../state-machine/corruption/corruption-checks.ts'
import { History } from '../api/diagnostics/history.ts'
import { LeaderLeases } from '../state-machine/lease/leader-leases.ts'
import type { LeaseClock } from '../state-machine/lease/lease-clock.ts'
import { LeaseExpiry } from '../state-machine/lease/lease-expiry.ts'
import { LeaseRouter } from '../state-machine/lease/lease-router.ts'
import { LimitLog, createBarrier } from '../common/log/index.ts'
import { ClusterVersionMonitor, VersionGate } from '../consensus/membership/cluster-version.ts'
import { Downgrades } from '../consensus/membership/downgrade.ts'
import { LeaderTransfer } from '../consensus/membership/leader-transfer.ts'
import { PeerReleases } from '../consensus/membership/peer-releases.ts'
import { Reconfiguration } from '../consensus/membership/reconfiguration.ts'
import { Removal } from '../consensus/membership/removal.ts'
import { StorageVersion } from '../consensus/membership/storage-version.ts'
import { announcedVersionOf } from '../common/compat/version.ts'
import { rejectsRequests, stallError } from '../api/condition.ts'
import { AlarmOrigins } from '../state-machine/quota/alarm-origins.ts'
import { Defragmenter } from '../state-machine/quota/defragmenter.ts'
import { DiskGuard } from '../state-machine/quota/disk-guard.ts'
import { PrefixQuotas } from '../state-machine/quota/prefix-quotas.ts'
import { Quota } from '../state-machine/quota/quota.ts'
import { SPACE_CHECK_MS, SpaceAlarm } from '../state-machine/quota/space-alarm.ts'
import { SpaceWarnings } from '../state-machine/quota/space-warnings.ts'
import { newRaft } from '../consensus/raft/new-raft.ts'
import { Proposals, proposalObserver } from '../consensus/raft/proposals.ts'
import { Proposer } from '../consensus/raft/proposer.ts'
import { RaftLoop } from '../consensus/raft/raft-loop.ts'
import { FIRST_COUNTER_LIMIT, RequestIds } from '../consensus/raft/request-id.ts'
import type { Tasks } from '../consensus/raft/tasks.ts'
import { timingOf } from '../consensus/raft/timeouts.ts'
import type { WaitingWrites } from '../consensus/raft/waiting-writes.ts'
import { messageBytesMax } from '../api/rpc/message-size.ts'
import { OpenStreams } from '../api/rpc/open-streams.ts'
import { responseSize } from '../api/rpc/response-sizes.ts'
import { ReceivedSnapshots } from '../storage/snapshots/received-snapshots.ts'
import { Snapshots } from '../storage/snapshots/snapshots.ts'
import { V2Barrier } from '../storage/snapshots/v2-barrier.ts'
import { V2Admission } from '../api/v2/v2-admission.ts'
import { V2Expiry } from '../api/v2/v2-expiry.ts'
import { createMemoryBudget } from './client-memory.ts'
import type { MemberPorts } from './member-ports.ts'
import { SelfHealing } from '../self-healing/index.ts'

/** The state restored from the data directory, or newly created in it. */
export interface RestoredState {
  readonly config: ServerConfig
  readonly storage: OpenStorage
  readonly store: MvccStore
  readonly lessor: Lessor
  readonly leaseClock: LeaseClock
  readonly tasks: Tasks
  readonly dataWrites: WaitingWrites
  readonly walWrites: WaitingWrites
}

export type MemberParts = ReturnType<typeof assembleParts>

/**
 * Constructs the components of a member in dependency order, without starting any. Each is passed all earlier ones
 * and declares in its own file which of them it uses.
 */
export function assembleParts(ports: MemberPorts, restored: RestoredState) {
  const { config, storage, tasks } = restored
  const { clock, logger } = ports
  const versions = {
    serverVersion: COMPAT_VERSION,
    announcedVersion: announcedVersionOf(COMPAT_VERSION, config.clusterVersionMax),
  }
  const spaceCheckMs = ports.spaceCheckMs ?? SPACE_CHECK_MS
  const barrier = createBarrier(ports)
  const limitLog = new LimitLog(logger, clock)
  const base = {
    ...ports,
    ...restored,
    ...storage,
    ...timingOf(config),
    ...versions,
    spaceCheckMs,
    barrier,
    limitLog,
    tracer: ports.tracing?.raft,
  }

  const budget = createMemoryBudget({ ...config, messageBytesMax: messageBytesMax(config) }, base)
  const diskGuard = new DiskGuard(base)

  // Raft: proposals in, committed entries out.
  const raft = newRaft(base)
  const requestIds = new RequestIds(
    storage.memberId,
    ports.firstRequestCounter ?? ports.random.below(FIRST_COUNTER_LIMIT),
  )
  const proposals = new Proposals(
    barrier,
    limitLog,
    proposalObserver({ ...base, budget }),
    budget.limitBytes / 2,
  )
  const loop = new RaftLoop({ ...base, raft, requestIds, proposals })
  const proposer = new Proposer({ ...base, diskGuard, loop, requestIds, proposals })

  const authStore = new AuthStore(storage.backend)
  const bootstrapRecord = new BootstrapRecord({ ...base, authStore })

  // Peer transport.
  const removal = new Removal(base)
  const snapshotInbox = new ReceivedSnapshots({ ...base, loop })
  const peerReleases = new PeerReleases(base)
  const transport = ports.openTransport({
    ...base,
    loop,
    snapshotInbox,
    removal,
    peerReleases,
    bootstrapRecord,
  })

  // Authentication and authorization.
  const passwords = new Passwords(config.bcryptCost, () => limitLog.exceeded('pending password checks'))
  const access = new Access({ ...base, authStore })
  const tokens = during('tokens', () => openTokens({ ...base, authStore, loop }))
  const requesters = new Requesters({ ...base, authStore, tokens })
  const audit = ports.auditFile && new Audit(ports.auditFile, requesters, budget.responses)
  const grants = new Grants({ ...base, authStore, peerReleases })
  const watchReviews = new WatchReviews({ ...base, loop })
  const auth = { authStore, watchReviews, grants, passwords, access, tokens, requesters, audit }
  const member = {
    ...base,
    ...auth,
    diskGuard,
    raft,
    requestIds,
    proposals,
    loop,
    proposer,
    removal,
    transport,
    snapshotInbox,
    peerReleases,
    bootstrapRecord,
  }

  // Cluster-wide background tasks. Most are active only on the leader.
  const reconfiguration = new Reconfiguration(member)
  const leaderTransfer = new LeaderTransfer(member)
  const versionGate = new VersionGate(logger)
  const versionMonitor = new ClusterVersionMonitor(member)
  const storageVersion = new StorageVersion(member)
  const downgrades = new Downgrades(member)
  const corruptionChecks = new CorruptionChecks(member)
  const leaseExpiry = new LeaseExpiry(member)
  const leaderLeases = new LeaderLeases({ ...member, leaseExpiry })
  const leaseRouter = new LeaseRouter({ ...member, leaderLeases })
  const v2Admission = new V2Admission(member)
  const v2Expiry = new V2Expiry({ ...member, v2Admission })
  const proposalReviewers = [v2Admission, grants, new ForwardedTxns(member)]

  // The state machine, which changes only by applying entries, and its watchers.
  const alarms = new Alarms(storage.backend)
  const quota = new Quota(member)
  const spaceAlarm = new SpaceAlarm({ ...member, alarms, quota })
  const alarmOrigins = new AlarmOrigins({ ...member, alarms })
  const duties = { leaseExpiry, versionMonitor, versionGate, storageVersion, spaceAlarm, alarmOrigins }
  const slowApplies = new SlowApplies({ ...member, sizeOf: responseSize })
  const etcdLearnersMax = config.maxLearners
  const applier = new Applier({ ...member, ...duties, alarms, quota, slowApplies, etcdLearnersMax })
  const watches = new WatchHub({ ...member, onFailed: (error) => tasks.fail(error) })
  const state = { ...member, versionGate, alarms, alarmOrigins, applier, watches }
  const v2Barrier = new V2Barrier(state)
  const isDiverged = (): boolean => selfHealing.divergence.isAside
  const snapshots = new Snapshots({ ...state, v2Barrier, isDiverged })
  const defragmenter = new Defragmenter(member)
  const prefixQuotas = config.quotaPrefixRules.length === 0 ? undefined : new PrefixQuotas(member)
  const spaceWarnings = new SpaceWarnings({ ...member, quota })

  const activity = new Activity(member)
  const history = new History({ ...state, activity, quota })
  const streams = new OpenStreams(clock, config.electionTimeoutMs, loop)

  const selfHealing = new SelfHealing({
    auditFile: ports.auditFile,
    ...state,
    ...duties,
    quota,
    defragmenter,
    corruptionChecks,
    leaderTransfer,
  })
  selfHealing.onChange(() => {
    const { condition } = selfHealing
    if (rejectsRequests(condition)) streams.endWatches(stallError(storage.memberId, condition))
  })
  return {
    ...member,
    ...duties,
    reconfiguration,
    leaderTransfer,
    downgrades,
    corruptionChecks,
    leaderLeases,
    leaseRouter,
    v2Admission,
    v2Expiry,
    v2Barrier,
    proposalReviewers,
    alarms,
    quota,
    slowApplies,
    applier,
    watches,
    snapshots,
    defragmenter,
    prefixQuotas,
    spaceWarnings,
    budget,
    responseBudget: budget.responses,
    streams,
    selfHealing,
    activity,
    history,
  }
}
