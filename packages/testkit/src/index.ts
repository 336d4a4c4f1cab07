export { clockStepsEnvironment } from './processes/clock-steps.ts'
export { cleanEnvironment } from './processes/environment.ts'
export { checkLoggedErrors, takeInternalErrors } from './base/internal-errors.ts'
export { type Fault, type FaultCall, FaultInjector } from './processes/fault-injector.ts'
export { resetConnection } from './processes/reset-connection.ts'
export { OutputLog } from './processes/output-log.ts'
export { reservePort, reservePortBlock, reservePorts } from './processes/ports.ts'
export {
  type EtcdRelease,
  type ServerProgram,
  etcdReleases,
  findEtcd,
  findGoProgram,
  findProgram,
  ourCtlCommand,
  ourPrograms,
  ourServer,
  ourUtlCommand,
  realServer,
  recordingsDirectory,
  repositoryRoot,
  skipWithout,
  standalonePrograms,
} from './processes/programs.ts'
export { ManualScope, type Scope, freeAfter } from './base/scope.ts'
export { SeededRandom } from './base/seeded-random.ts'
export {
  type Length,
  count,
  firstSeed,
  hasChosenSeed,
  inCi,
  seeds,
  isScaled,
  tier,
  trace,
  underSeed,
} from './base/settings.ts'
export { type Exit, type ServerOptions, ServerProcess } from './processes/server-process.ts'
export { ClusterMember } from './processes/cluster-member.ts'
export { type ClusterOptions, ClusterProcess, type MemberHash } from './processes/cluster-process.ts'
export { ClientLink, type Direction } from './processes/client-link.ts'
export { until } from './base/until.ts'
export { eventually } from './clients/eventually.ts'
export { bootstrapMemberId, hexOfId } from './processes/member-id.ts'
export { type Cut } from './processes/peer-links.ts'
export { SimClock } from '@etcd-ts/platform'
export type { SimSocket, SocketOwner } from './sim/sim-socket.ts'
export { type Route, SimTcp } from './sim/sim-tcp.ts'
export { FastClock } from './sim/fast-clock.ts'
export { makeTempDir } from './base/temp-dir.ts'
export {
  type CallOptions,
  GrpcClient,
  GrpcError,
  type TlsFiles,
  type UnaryMethod,
} from './clients/grpc-client.ts'
export { GrpcStream } from './clients/grpc-stream.ts'
export { type HttpAnswer, HttpClient } from './clients/http-client.ts'
export { GrpcKvClient, JsonKvClient, type KvClient, type KvExchange } from './clients/kv-clients.ts'
export { withoutOpenChoices } from './model/kv-compare.ts'
export { KvGenerator } from './model/kv-generator.ts'
export { KvModel } from './model/kv-model.ts'
export * from './model/kv-types.ts'
export { decodeResult, encodeCall, fromBytes, kvMethods, toBytes } from './model/kv-wire.ts'
export { ServiceGenerator, authSetup, callFeatures } from './model/service-generator.ts'
export * from './model/service-types.ts'
export { decodeServiceResult, encodeServiceCall, requestText, servicePath } from './model/service-wire.ts'
export { LedgerWrites, ledgerCall } from './workloads/ledger-writes.ts'
export { WriteLedger } from './checkers/write-ledger.ts'
export { WriteLoad } from './workloads/write-load.ts'
export { show } from './base/show.ts'
export { type SimDiskFault, SimCrashError, SimDisk } from './sim/sim-disk.ts'
export { SimBackendFile, simImporter } from './sim/sim-backend.ts'
export { type SimPageCacheOptions, SimPageCache } from './sim/sim-page-cache.ts'
export {
  type SimEnd,
  type SimFaults,
  type SimIoCall,
  type SimTime,
  SimHost,
  SimProcess,
} from './sim/sim-member.ts'
export { HistoryError } from './checkers/history-error.ts'
export { type AppliedState, LogHistory } from './checkers/log-history.ts'
export { type CheckOptions, checkCluster, checkRegisters } from './workloads/cluster-check.ts'
export { type HistoryCall, type Outcome, isRefusal } from './checkers/concurrent-history.ts'
export { HistoryClient } from './workloads/history-client.ts'
export { LeaseClient } from './workloads/lease-client.ts'
export {
  type LeaseCall,
  type LeaseReport,
  type SeenRevision,
  checkLeases,
  seenRevisions,
} from './checkers/lease-history.ts'
export { LeaseKeeper } from './workloads/lease-keeper.ts'
export { type Verdict, type Violation } from './checkers/linearizability.ts'
export { type StoreRevision, checkRevisions, newestRevision } from './checkers/revision-order.ts'
export { Workload, listSteps, mixedSteps, registerSteps } from './workloads/workload.ts'
export { type AskedCompaction, type WatchReport, checkWatches } from './checkers/watch-check.ts'
export {
  type WatchAnswer,
  type WatchAsk,
  type WatchEvent,
  type WatchHistory,
  type WatchLife,
  askForProgress,
  isProgress,
  wants,
  watchAnswer,
  watchCancel,
  watchCreate,
} from './checkers/watch-history.ts'
export { RecordedWatch, WatchRecorder } from './workloads/watch-recorder.ts'
export { WatchTruth } from './checkers/watch-truth.ts'
