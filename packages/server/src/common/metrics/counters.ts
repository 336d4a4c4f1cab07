import type { MemoryBudget } from '@etcd-ts/grpc'
import { V2Activity } from '@etcd-ts/v2store'
import { AppendLatency, RequestRate } from './append-traffic.ts'
import { GrpcMetrics } from './grpc-metrics.ts'
import { exponentialBounds, FINER_BUCKETS, Histogram } from './histogram.ts'
import { LabelledValues } from './labelled-values.ts'
import { Recent } from './recent.ts'
import { RequestMetrics } from './request-metrics.ts'
import { WatchSendMetrics } from './watch-sends.ts'

const fastSeconds = (unpublished = 0): Histogram =>
  new Histogram(exponentialBounds(0.001, 2, 14), unpublished)
const hashSeconds = (): Histogram => new Histogram(exponentialBounds(0.01, 2, 15))

/**
 * The member's metrics as plain fields, so that updating one on a hot path costs a single increment. They are read on
 * each scrape; `families.ts` maps them to metric names.
 *
 * Fields that mirror state, such as sizes, revisions and the leader, are not kept current: `beforeRender` refreshes
 * them.
 */
export class Counters {
  readonly server = new MemberMetrics()
  readonly requests = new RequestMetrics()
  readonly mvcc = new MvccMetrics()
  readonly watchSends = new WatchSendMetrics()
  readonly disk = new DiskMetrics()
  readonly snap = new SnapMetrics()
  readonly lease = new LeaseMetrics()
  readonly auth = { revision: 1 }
  readonly v2store = { activity: new V2Activity(), watchers: 0 }
  readonly network = new NetworkMetrics()
  readonly proxy = { watchersCoalescing: 0, eventsCoalescing: 0 }
  readonly grpc: GrpcMetrics
  readonly scrapes = { inFlight: 0, total: new LabelledValues(['code']) }
  /** Unexpected exceptions that the `Barrier` has caught. */
  internalErrors = 0
  clientMemory: Pick<MemoryBudget, 'usedBytes' | 'limitBytes' | 'evictions'> = {
    usedBytes: 0,
    limitBytes: 0,
    evictions: 0,
  }
  beforeRender: () => void = () => undefined

  constructor(extensive: boolean) {
    this.grpc = new GrpcMetrics(extensive)
    for (const code of ['200', '500', '503']) this.scrapes.total.add(0, code)
  }
}

class MemberMetrics {
  /** Hexadecimal; empty until known. */
  id = ''
  /** `X.Y`; empty until decided. */
  clusterVersion = ''
  hasLeader = false
  isLeader = false
  isLearner = false
  leaderChangesSeen = 0
  /** The terms of the leaders after the first. Exposed only in `Diagnostics.Report`. */
  readonly recentLeaderTerms = new Recent(100)
  proposalsCommitted = 0
  proposalsApplied = 0
  proposalsPending = 0
  proposalsFailed = 0
  readonly readIndexes = { failed: 0, slow: 0 }
  appliesSlow = 0
  heartbeatSendFailures = 0
  leasesExpired = 0
  healthSuccesses = 0
  healthFailures = 0
  learnerPromoteSuccesses = 0
  readonly learnerPromoteFailures = new LabelledValues(['Reason'])
  snapshotApplyInProgress = false
  quotaBackendBytes = 0
  /** The fullest prefixes under `--quota-prefix-bytes`. */
  prefixes: readonly { prefix: string; bytes: number; limitBytes: number }[] = []
  prefixRejections: readonly { rule: string; total: number }[] = []
  /** The certificate files in use, each with the Unix time of its earliest expiry. */
  certificates: readonly { flag: string; file: string; expirySeconds: number }[] = []
  /** The active alarms, with member IDs in hexadecimal. */
  alarms: readonly { memberId: string; type: string }[] = []
  /** The feature gates; `stage` is `ALPHA` or `BETA`. */
  features: readonly { name: string; stage: string; isEnabled: boolean }[] = []
  /** A `V2State`; empty while v3 authentication is disabled. */
  v2State = ''
  /** By call type (`unary`, `stream`) and the API version that the client reports. */
  readonly clientRequests = new LabelledValues(['type', 'client_api_version'])
  /** 1 or 0, by probe (`livez`, `readyz`) and check name. */
  readonly healthcheck = new LabelledValues(['type', 'name'])
  /** By probe, check name and result (`success`, `error`). */
  readonly healthchecks = new LabelledValues(['type', 'name', 'status'])
}

class MvccMetrics {
  ranges = 0
  puts = 0
  deletes = 0
  txns = 0
  currentRevision = 1
  compactRevision = -1
  keys = 0
  compactedKeys = 0
  /** Unix time of the last compaction, 0 before the first. */
  lastCompactionSeconds = 0
  putBytes = 0
  events = 0
  watchers = 0
  slowWatchers = 0
  watchStreams = 0
  dbBytes = 0
  dbBytesInUse = 0
  dbFileBytes = 0
  dbOpenReadTransactions = 0
  readonly hashChecks = {
    initial: { match: 0, mismatch: 0, incomplete: 0 },
    periodic: { match: 0, mismatch: 0, incomplete: 0 },
    compaction: { match: 0, mismatch: 0, incomplete: 0 },
  }
  readonly hashSeconds = hashSeconds()
  readonly hashRevSeconds = hashSeconds()
  readonly compactionPauseMs = new Histogram(exponentialBounds(1, 2, 13))
  readonly compactionTotalMs = new Histogram(exponentialBounds(100, 2, 14))
  readonly indexCompactionPauseMs = new Histogram(exponentialBounds(0.5, 2, 14))
}

class DiskMetrics {
  readonly walFsyncSeconds = fastSeconds(FINER_BUCKETS)
  readonly walWriteSeconds = fastSeconds()
  /** Exposed only in `Diagnostics.Report`. */
  readonly recentWalFsyncMs = new Recent(5)
  walBytes = 0
  readonly corruptions = { database: 0, wal: 0 }
  scrubs = 0
  coldReadSeconds = 0
  /** The file systems of the data directory and of the WAL. */
  watched: readonly { directory: string; freeBytes: number; reserveBytes: number; isFull: boolean }[] = [
    'data',
    'wal',
  ].map((directory) => ({ directory, freeBytes: 0, reserveBytes: 0, isFull: false }))
  readonly backendCommitSeconds = fastSeconds()
  readonly backendDefragSeconds = new Histogram(exponentialBounds(0.1, 2, 13))
  readonly backendSnapshotSeconds = new Histogram(exponentialBounds(0.01, 2, 17))
  /** Defragment requests that are running or queued. */
  defragmentations = 0
}

class SnapMetrics {
  readonly fsyncSeconds = fastSeconds()
  readonly saveSeconds = fastSeconds()
  readonly saveMarshallingSeconds = fastSeconds()
  readonly dbFsyncSeconds = fastSeconds()
  readonly dbSaveSeconds = new Histogram(exponentialBounds(0.1, 2, 10))
}

class LeaseMetrics {
  granted = 0
  revoked = 0
  renewed = 0
  readonly ttlSeconds = new Histogram(exponentialBounds(1, 2, 24))
}

class NetworkMetrics {
  /** Raft append traffic with all peers. Exposed only in `/v2/stats`. */
  readonly appendsReceived = new RequestRate()
  readonly appendsSent = new RequestRate()
  readonly #peers = new Map<string, PeerMetrics>()

  /** @param id the peer's member ID in hexadecimal */
  peer(id: string): PeerMetrics {
    let peer = this.#peers.get(id)
    if (peer === undefined) {
      peer = new PeerMetrics(id)
      this.#peers.set(id, peer)
    }
    return peer
  }

  peers(): readonly PeerMetrics[] {
    return [...this.#peers.values()]
  }
}

export class PeerMetrics {
  readonly id: string
  /** Whether the peer is currently a cluster member. */
  known = false
  /** 1 while the peer is reachable, otherwise 0. */
  active = 0
  disconnects = 0
  sentBytes = 0
  receivedBytes = 0
  sentFailures = 0
  receivedFailures = 0
  readonly roundTripSeconds = new Histogram(exponentialBounds(0.0001, 2, 16))
  /** Time to hand each append to the peer's stream, or to POST it. */
  readonly appends = new AppendLatency()
  readonly snapshotsSent = new SnapshotMetrics()
  readonly snapshotsReceived = new SnapshotMetrics()

  constructor(id: string) {
    this.id = id
  }
}

class SnapshotMetrics {
  inFlight = 0
  successes = 0
  failures = 0
  readonly seconds = new Histogram(exponentialBounds(0.1, 2, 10))
}
