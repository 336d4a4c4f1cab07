import type { IncomingHttpHeaders } from 'node:http'
import { OWN_VERSION, hexId } from '@etcd-ts/api'
import type { PeerRelease } from '../membership/peer-releases.ts'

/** Only the major and minor version determine whether two members are compatible. */
interface MinorVersion {
  readonly major: number
  readonly minor: number
}

/** What this member sends about itself in every request to a peer. */
export interface LocalIdentity {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** For example `3.5.33`. Must have exactly three numbers: etcd panics on anything else. */
  readonly serverVersion: string
  readonly minClusterVersion: string
  readonly advertisePeerUrls: readonly string[]
}

/** Assumed for a peer that sends no version header. */
const FIRST_VERSION = '2.0.0'
const OLDEST_WITH_STREAMS: MinorVersion = { major: 2, minor: 1 }

/** Parses a semantic version, ignoring the patch number and any suffix. Undefined if `text` is not one. */
function parseVersion(text: string): MinorVersion | undefined {
  const [, major, minor] =
    /^(\d{1,9})\.(\d{1,9})\.\d{1,9}(?:-[0-9A-Za-z.-]+)?(?:\+[0-9A-Za-z.-]+)?$/.exec(text) ?? []
  return major === undefined ? undefined : { major: Number(major), minor: Number(minor) }
}

function isLower(a: MinorVersion, b: MinorVersion): boolean {
  return a.major < b.major || (a.major === b.major && a.minor < b.minor)
}

export function headerOf(headers: IncomingHttpHeaders, name: string): string {
  const value = headers[name]
  return (typeof value === 'string' ? value : value?.[0]) ?? ''
}

function versionOf(headers: IncomingHttpHeaders, name: string): MinorVersion | undefined {
  const text = headerOf(headers, name)
  return parseVersion(text === '' ? FIRST_VERSION : text)
}

/** Tells etcd-ts from etcd, which ignores it. Sent with every request and every accepted stream. */
export const OWN_VERSION_HEADER = 'X-Etcd-Ts-Version'

export function releaseOf(headers: IncomingHttpHeaders): PeerRelease {
  return {
    version: headerOf(headers, 'x-server-version'),
    isEtcdTs: OWN_VERSION_HEADER.toLowerCase() in headers,
  }
}

/** The headers of every stream, pipeline and snapshot request. */
export function requestHeaders(local: LocalIdentity): Record<string, string> {
  return {
    'X-Server-From': hexId(local.memberId),
    'X-Server-Version': local.serverVersion,
    [OWN_VERSION_HEADER]: OWN_VERSION,
    'X-Min-Cluster-Version': local.minClusterVersion,
    'X-Etcd-Cluster-ID': hexId(local.clusterId),
    'X-PeerURLs': local.advertisePeerUrls.join(','),
  }
}

export type Incompatibility = 'incompatible version' | 'cluster ID mismatch'

/** The reason to reject a peer's request, or undefined if it is acceptable. */
export function incompatibilityOf(
  headers: IncomingHttpHeaders,
  local: LocalIdentity,
): Incompatibility | undefined {
  const own = parseVersion(local.serverVersion)
  const ownMin = parseVersion(local.minClusterVersion)
  const remote = versionOf(headers, 'x-server-version')
  const remoteMin = versionOf(headers, 'x-min-cluster-version')
  if (own === undefined || ownMin === undefined || remote === undefined || remoteMin === undefined)
    return 'incompatible version'
  if (isLower(remote, ownMin) || isLower(own, remoteMin)) return 'incompatible version'
  // Compared as strings, so an id with leading zeros does not match.
  return headerOf(headers, 'x-etcd-cluster-id') === hexId(local.clusterId) ? undefined : 'cluster ID mismatch'
}

/**
 * Whether the response to a stream request comes from a version that supports streams; otherwise its status is
 * meaningless. An invalid version, on which etcd panics, counts as unsupported.
 */
export function supportsStreams(headers: IncomingHttpHeaders): boolean {
  const version = versionOf(headers, 'x-server-version')
  return version !== undefined && !isLower(version, OLDEST_WITH_STREAMS)
}

/** Whether a response comes from a member of this cluster rather than from another process at its address. */
export function isFromCluster(headers: IncomingHttpHeaders, local: LocalIdentity): boolean {
  return headerOf(headers, 'x-etcd-cluster-id') === hexId(local.clusterId)
}
