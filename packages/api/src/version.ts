import { OWN_VERSION } from './generated/version.ts'

/** The release of etcd whose behaviour these programs have, and what members, clients and tools are told. */
export const COMPAT_VERSION = '3.7.4'
/** The API of that release. */
export const API_VERSION = '3.7'
/** The highest cluster version at which a member can run. */
export const COMPAT_CLUSTER_VERSION = `${API_VERSION}.0`
/** The name by which our clients introduce themselves to a member. */
export const USER_AGENT = `grpc-node-etcd-ts/${OWN_VERSION}`

/** A semantic version, such as `3.7.4`. In a cluster version only major and minor are significant. */
export interface Version {
  readonly major: number
  readonly minor: number
  readonly patch: number
}

const FORM = /^(\d+)\.(\d+)\.(\d+)(?:-[\dA-Za-z.-]*)?(?:\+[\dA-Za-z.-]*)?$/

/** Parses `X.Y.Z`, ignoring a pre-release or build suffix. Undefined if `text` is malformed. */
export function parseVersion(text: string): Version | undefined {
  const match = FORM.exec(text)
  if (match === null) return undefined
  return { major: Number(match[1]), minor: Number(match[2]), patch: Number(match[3]) }
}
