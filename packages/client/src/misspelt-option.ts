import { editDistance } from '@etcd-ts/api'

/** Options whose names are long enough to tell a misspelt one from one that a program keeps for itself. */
const NAMES = ['endpoints', 'credentials', 'keepalive', 'dialTimeoutMs', 'maxSendBytes', 'maxReceiveBytes']
const TYPING_ERRORS_MAX = 2

/**
 * Refuses `endpoint` in place of `endpoints`, which would silently lead to another member. Other unknown options are ignored.
 *
 * @param more names of further options
 * @throws TypeError that names both
 */
export function rejectMisspelt(options: object, ...more: readonly string[]): void {
  const names = [...NAMES, ...more]
  const given = Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [name]))
  const missing = names.filter((name) => !given.includes(name))
  for (const name of given) {
    if (names.includes(name)) continue
    const meant = missing.find((known) => editDistance(name, known) <= TYPING_ERRORS_MAX)
    if (meant !== undefined) throw new TypeError(`there is no option "${name}"; did you mean "${meant}"?`)
  }
}
