import { editDistance } from '@etcd-ts/api'

/** Only long names are checked. A near miss of a short name may well be one of the application's own options. */
const NAMES = ['endpoints', 'credentials', 'keepalive', 'dialTimeoutMs', 'maxSendBytes', 'maxReceiveBytes']
const TYPING_ERRORS_MAX = 2

/**
 * Rejects near misses such as `endpoint` for `endpoints`, which would silently connect to the default endpoint. Other
 * unknown options are ignored.
 *
 * @param more additional option names
 * @throws TypeError with the given and the intended name
 */
export function rejectMisspelt(options: object, ...more: readonly string[]): void {
  const names = [...NAMES, ...more]
  const given = Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [name]))
  const missing = names.filter((name) => !given.includes(name))
  for (const name of given) {
    if (names.includes(name)) continue
    const meant = missing.find((known) => editDistance(name, known) <= TYPING_ERRORS_MAX)
    if (meant !== undefined) throw new TypeError(`unknown option "${name}"; did you mean "${meant}"?`)
  }
}
