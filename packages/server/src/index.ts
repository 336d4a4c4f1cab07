export { clientRoutes, peerRoutes } from './auth/access-table.ts'
export type { Phase } from './lifecycle/phase.ts'
export { serveMember } from './lifecycle/serve-member.ts'
export { Supervisor, type SupervisorPorts } from './lifecycle/supervisor.ts'
export { methodTable } from './rpc/method-table.ts'
export { setVerifiedNames } from './auth/common-name.ts'
export {
  parseProxyArguments,
  parseServerArguments,
  type ServerArguments,
  type ServerConfig,
} from './config/index.ts'
export { LocalCall, type LocalCaller, type LocalCallOptions } from './rpc/local-call.ts'
export { LocalTransport } from './rpc/local-transport.ts'
export { type Logger, silentLogger } from './log/index.ts'
export { Member } from './member/member.ts'
export type { MemberPorts, PeerHandler } from './member/member-ports.ts'
export { Counters, createMetrics } from './metrics/index.ts'
export { runServer } from './run-server.ts'
export { runTestCluster } from './run-test-cluster.ts'
export { replayCluster } from './bootstrap/replay-cluster.ts'
export { applyLog } from './member/apply-log.ts'
export * from './embedded/index.ts'
