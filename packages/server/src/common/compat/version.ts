import { type Version, parseVersion } from '@etcd-ts/api'

/** Parses a version that is expected to be valid. @throws Error if it is not */
export function knownVersion(text: string): Version {
  const version = parseVersion(text)
  if (version === undefined) throw new Error(`${text} is not a version`)
  return version
}

/** Formats a cluster version: `X.Y.0`. */
export function clusterVersionText(version: Version): string {
  return `${version.major}.${version.minor}.0`
}

/** Negative if `a` is older than `b`, 0 if they are equal, positive if it is newer. */
export function compareVersions(a: Version, b: Version): number {
  return a.major - b.major || a.minor - b.minor || a.patch - b.patch
}

/** Like `compareVersions`, but ignores the patch number. */
export function compareMinors(a: Version, b: Version): number {
  return a.major - b.major || a.minor - b.minor
}

/** The only valid downgrade target for `version`: the previous minor version. */
export function downgradeTarget(version: Version): Version {
  return { major: version.major, minor: version.minor - 1, patch: 0 }
}

/** Whether `version` is that of etcd 3.`minor` or later. False if it is undefined or malformed. */
export function isAtLeast(version: string | undefined, minor: number): boolean {
  const parsed = parseVersion(version ?? '')
  return parsed !== undefined && compareMinors(parsed, { major: 3, minor, patch: 0 }) >= 0
}

/** Whether `a` is of an earlier minor release than `b`. False if either is undefined or malformed. */
export function isOlderRelease(a: string | undefined, b: string | undefined): boolean {
  const [first, second] = [parseVersion(a ?? ''), parseVersion(b ?? '')]
  return first !== undefined && second !== undefined && compareMinors(first, second) < 0
}

/** Formats a cluster version as `X.Y`. */
export function shortVersion(clusterVersion: string): string {
  return clusterVersion.replace(/\.0$/, '')
}

/**
 * The release that a member announces to its peers. Every leader, etcd included, keeps the cluster version at or below
 * it.
 *
 * @param max `--cluster-version-max` as `X.Y.0`, or empty
 */
export function announcedVersionOf(serverVersion: string, max: string): string {
  if (max === '' || compareMinors(knownVersion(max), knownVersion(serverVersion)) >= 0) return serverVersion
  return clusterVersionText(knownVersion(max))
}
