/** The exports of `etcd-ts/server` and `etcd-ts/testing`. */
export { ConfigError } from '../../common/config/index.ts'
export type { ProgramLogger } from '../../common/log/index.ts'
export type { EmbeddedMember } from './embedded-member.ts'
export type { ClusterMember } from './cluster-member.ts'
export { type ClusterOptions, startCluster, type TestCluster } from './start-cluster.ts'
export { type MemberOptions, startMember } from './start-member.ts'
