/** A semantic version, such as `3.7.4`. In a cluster version only major and minor are significant. */
export interface Version {
  readonly major: number
  readonly minor: number
  readonly patch: number
}

const FORM = /^(\d+)\.(\d+)\.(\d+)(?:-[^+]*)?(?:\+.*)?$/

/** Parses `X.Y.Z`, ignoring a pre-release or build suffix. Undefined if `text` is malformed. */
export function parseVersion(text: string): Version | undefined {
  const match = FORM.exec(text)
  if (match === null) return undefined
  return { major: Number(match[1]), minor: Number(match[2]), patch: Number(match[3]) }
}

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
  const parsed = version === undefined ? undefined : parseVersion(version)
  return parsed !== undefined && compareMinors(parsed, { major: 3, minor, patch: 0 }) >= 0
}

/** Whether a cluster at this version may contain etcd 3.4 members. */
export function isBefore35(clusterVersion: string | undefined): boolean {
  return clusterVersion !== undefined && !isAtLeast(clusterVersion, 5)
}

/** Whether a cluster at this version may contain members older than 3.7. */
export function isBefore37(clusterVersion: string | undefined): boolean {
  return !isAtLeast(clusterVersion, 7)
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
