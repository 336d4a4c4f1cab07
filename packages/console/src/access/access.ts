/** Computes which keys a user can read and write. */
import { compareBytes, compareEnds } from '@etcd-ts/api'
import { type Etcd, everything, type Key, type Keys, type Permission, range } from '@etcd-ts/client/web'
import { endOf } from './key-order.ts'

/** Sorted ranges that neither overlap nor touch. */
export type RangeSet = readonly Keys[]

/** A user's effective permissions. The console hides the actions that they do not allow. */
export interface Access {
  readonly read: RangeSet
  readonly write: RangeSet
  /** Whether the user can manage the cluster, its users and its roles. */
  readonly isRoot: boolean
}

/** The name of the superuser, which must exist while authentication is enabled, and of its role. */
export const ROOT = 'root'

const ALL: Access = { read: [everything], write: [everything], isRoot: true }

/** @throws EtcdError `userEmpty` if authentication is enabled and `user` is undefined (anonymous) */
export async function accessOf(etcd: Etcd, user: string | undefined): Promise<Access> {
  if (user === undefined) {
    await etcd.exists('/', { serializable: true }) // probes whether authentication is enabled, even without a quorum
    return ALL
  }
  const roles = await etcd.users.roles(user)
  // The root role can be granted without having been created.
  const others = roles.filter((role) => role !== ROOT)
  const permissions = await Promise.all(others.map((role) => etcd.roles.permissions(role)))
  return accessWith(roles, permissions.flat())
}

export function accessWith(roles: readonly string[], permissions: readonly Permission[]): Access {
  if (roles.includes(ROOT)) return ALL
  const rangesExcept = (other: Permission['access']): RangeSet =>
    joined(permissions.filter(({ access }) => access !== other).map(({ keys }) => rangeOf(keys)))
  return { read: rangesExcept('write'), write: rangesExcept('read'), isRoot: false }
}

function rangeOf(keys: Key | Keys): Keys {
  return typeof keys === 'object' && 'from' in keys ? keys : range(keys, endOf(keys))
}

/** Whether the key, or the whole range, is contained in `ranges`. */
export function covers(ranges: RangeSet, keys: Key | Keys): boolean {
  const { from, to } = rangeOf(keys)
  return ranges.some((part) => compareBytes(part.from, from) <= 0 && compareEnds(part.to, to) >= 0)
}

export function within(ranges: RangeSet, keys: Keys): Keys[] {
  return ranges
    .map(({ from, to }) => ({
      from: compareBytes(from, keys.from) > 0 ? from : keys.from,
      to: compareEnds(to, keys.to) < 0 ? to : keys.to,
    }))
    .filter(({ from, to }) => to === undefined || compareBytes(from, to) < 0)
}

export function joined(ranges: readonly Keys[]): Keys[] {
  const parts: Keys[] = []
  for (const next of ranges.toSorted((a, b) => compareBytes(a.from, b.from))) {
    const last = parts.at(-1)
    if (last === undefined || compareEnds(last.to, next.from) < 0) parts.push(next)
    else if (compareEnds(next.to, last.to) > 0) parts[parts.length - 1] = { from: last.from, to: next.to }
  }
  return parts
}
