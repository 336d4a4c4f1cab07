import { COMPAT_VERSION, OWN_VERSION } from '@etcd-ts/api'

/** The oldest cluster version that a member of this version may join. */
export const MIN_CLUSTER_VERSION = '3.0.0'

/** Reported in place of etcd's Git SHA. */
export const BUILD_ID = `etcd-ts ${OWN_VERSION}`
/** Reported in place of etcd's Go version. */
export const RUNTIME_VERSION = `Node.js ${process.version}`

const systems: Readonly<Record<string, string>> = { win32: 'windows', sunos: 'solaris' }
const architectures: Readonly<Record<string, string>> = {
  x64: 'amd64',
  ia32: '386',
  ppc64: 'ppc64le',
  mips: 'mips',
}

/** The OS and architecture in Go's notation, such as `linux/amd64`. */
export function platformName(): string {
  const system = systems[process.platform] ?? process.platform
  return `${system}/${architectures[process.arch] ?? process.arch}`
}

/** The output of `etcd --version`, with the same four lines as etcd's. */
export function versionText(): string {
  return [
    `etcd Version: ${COMPAT_VERSION}`,
    `Git SHA: ${BUILD_ID}`,
    `Go Version: ${RUNTIME_VERSION}`,
    `Go OS/Arch: ${platformName()}`,
    '',
  ].join('\n')
}
