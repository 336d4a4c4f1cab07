import { OWN_VERSION } from './generated/version.ts'

/** The release of etcd whose behaviour these programs have, and what members, clients and tools are told. */
export const COMPAT_VERSION = '3.7.4'
/** The API of that release. */
export const API_VERSION = '3.7'
/** The highest cluster version at which a member can run. */
export const COMPAT_CLUSTER_VERSION = `${API_VERSION}.0`
/** The name by which our clients introduce themselves to a member. */
export const USER_AGENT = `grpc-node-etcd-ts/${OWN_VERSION}`
