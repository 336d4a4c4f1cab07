/** Who may read or write which keys, by the rules of etcd: the permissions of all roles of a user count together. */
import { authpb, compareBytes, compareEnds, isOpenEnd, joinBytes } from '@etcd-ts/api'

const { PermissionType } = authpb

/** What one role allows. */
export interface RolePermissions {
  readonly role: string
  readonly permissions: readonly authpb.Permission[]
}

/** Keys from `from` up to `to`, or without an end. */
interface Interval {
  readonly role: string
  readonly from: Uint8Array
  readonly to: Uint8Array | undefined
}

/**
 * Finds the roles that allow access to keys: one if it is enough, else several that do so together.
 *
 * @param keys from `key` up to `rangeEnd`; only `key` if that is empty, and without an end if it is one zero byte
 * @returns undefined if some of the keys are not allowed
 */
export function allowingRoles(
  roles: readonly RolePermissions[],
  access: 'read' | 'write',
  keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
): readonly string[] | undefined {
  const other = access === 'read' ? PermissionType.WRITE : PermissionType.READ
  const byRole = roles.map(({ role, permissions }) =>
    permissions
      .filter(({ permType }) => permType !== other)
      .map((permission) => intervalOf(role, permission)),
  )
  const wanted = intervalOf('', keys)
  for (const intervals of [...byRole, byRole.flat()]) {
    const found = rolesCovering(wanted, intervals)
    if (found !== undefined) return found
  }
  return undefined
}

function intervalOf(
  role: string,
  { key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
): Interval {
  if (rangeEnd.length === 0) return { role, from: key, to: joinBytes([key, Uint8Array.of(0)]) }
  return { role, from: key, to: isOpenEnd(rangeEnd) ? undefined : rangeEnd }
}

/** Goes from the first wanted key to the last, each time by the interval that reaches furthest. */
function rolesCovering(wanted: Interval, intervals: readonly Interval[]): readonly string[] | undefined {
  const roles = new Set<string>()
  for (let at = wanted.from; ;) {
    const [furthest] = intervals
      .filter(({ from, to }) => compareBytes(from, at) <= 0 && compareEnds(to, at) > 0)
      .sort((a, b) => compareEnds(b.to, a.to))
    if (furthest === undefined) return undefined
    roles.add(furthest.role)
    if (compareEnds(furthest.to, wanted.to) >= 0) return [...roles]
    at = furthest.to!
  }
}
