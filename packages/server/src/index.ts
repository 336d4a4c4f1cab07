export { clientRoutes, peerRoutes } from './state-machine/auth/access-table.ts'
export type { Phase } from './member/lifecycle/phase.ts'
export { serveMember } from './member/lifecycle/serve-member.ts'
export { Supervisor, type SupervisorPorts } from './member/lifecycle/supervisor.ts'
export { methodTable } from './api/rpc/method-table.ts'
export { setVerifiedNames } from './state-machine/auth/common-name.ts'
export {
  parseProxyArguments,
  parseServerArguments,
  type ServerArguments,
  type ServerConfig,
} from './common/config/index.ts'
export { LocalCall, type LocalCaller, type LocalCallOptions } from './api/rpc/local-call.ts'
export { LocalTransport } from './api/rpc/local-transport.ts'
export { type Logger, silentLogger } from './common/log/index.ts'
export { Member } from './member/member.ts'
export type { MemberPorts } from './member/member-ports.ts'
export { Counters, createMetrics } from './common/metrics/index.ts'
export { runServer } from './run-server.ts'
export { runTestCluster } from './run-test-cluster.ts'
export { replayCluster } from './storage/bootstrap/replay-cluster.ts'
export { applyLog } from './member/apply-log.ts'
export * from './member/embedded/index.ts'
