/** Evaluates permissions as etcd does: a user has the union of the permissions of all its roles. */
import { authpb, compareBytes, compareEnds, isOpenEnd, joinBytes } from '@etcd-ts/api'

const { PermissionType } = authpb

/** A role and its permissions. */
export interface RolePermissions {
  readonly role: string
  readonly permissions: readonly authpb.Permission[]
}

/** The keys in `[from, to)`. An undefined `to` means no upper bound. */
interface Interval {
  readonly role: string
  readonly from: Uint8Array
  readonly to: Uint8Array | undefined
}

/**
 * Finds the roles that grant access to a key range: a single role if one suffices, otherwise several that cover it
 * together.
 *
 * @param keys `[key, rangeEnd)`; only `key` if `rangeEnd` is empty; no upper bound if it is a single zero byte
 * @returns the role names, or undefined if any key in the range is not covered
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

/** Greedy interval cover: at each step takes the interval that extends furthest. */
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
