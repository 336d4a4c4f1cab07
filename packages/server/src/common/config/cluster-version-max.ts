import { COMPAT_VERSION } from '@etcd-ts/api'
import { supportsClusterVersion } from '../compat/supported-versions.ts'

/**
 * Converts `--cluster-version-max` from `3.N` to `3.N.0`. Empty if the flag is not set, or if it names a release that
 * this server does not know: a typo such as `3.40` must not raise the cluster version.
 */
export function clusterVersionMaxOf(text: string): string {
  return text !== '' && supportsClusterVersion(COMPAT_VERSION, `${text}.0`) ? `${text}.0` : ''
}
