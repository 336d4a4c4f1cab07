/** Which keys the user of the page may read and write. */
import { compareBytes, compareEnds } from '@etcd-ts/api'
import { type Etcd, everything, type Key, type Keys, type Permission, range } from '@etcd-ts/client/web'
import { endOf } from './key-order.ts'

/** Ranges in order, none of which touches another one. */
export type Reach = readonly Keys[]

/** What the user of the page may do. What he may not is not offered. */
export interface Rights {
  readonly read: Reach
  readonly write: Reach
  /** Whether he may change the cluster, its users and their roles. */
  readonly isRoot: boolean
}

/** The user without whom authentication cannot be on, and the role that may do everything. */
export const ROOT = 'root'

const ALL: Rights = { read: [everything], write: [everything], isRoot: true }

/**
 * @param user undefined where nobody has signed in
 * @throws EtcdError `userEmpty` where somebody has to
 */
export async function rightsOf(etcd: Etcd, user: string | undefined): Promise<Rights> {
  if (user === undefined) {
    await etcd.exists('/') // any key: the answer does not matter
    return ALL
  }
  const roles = await etcd.users.roles(user)
  // The role `root` need not exist.
  const others = roles.filter((role) => role !== ROOT)
  const permissions = await Promise.all(others.map((role) => etcd.roles.permissions(role)))
  return rightsWith(roles, permissions.flat())
}

/** What roles allow together. @param permissions of all of them */
export function rightsWith(roles: readonly string[], permissions: readonly Permission[]): Rights {
  if (roles.includes(ROOT)) return ALL
  const reachBut = (other: Permission['access']): Reach =>
    joined(permissions.filter(({ access }) => access !== other).map(({ keys }) => rangeOf(keys)))
  return { read: reachBut('write'), write: reachBut('read'), isRoot: false }
}

/** Many keys, or one, as a range. */
function rangeOf(keys: Key | Keys): Keys {
  return typeof keys === 'object' && 'from' in keys ? keys : range(keys, endOf(keys))
}

/** Whether all of the keys, or one key, are within reach. */
export function covers(reach: Reach, keys: Key | Keys): boolean {
  const { from, to } = rangeOf(keys)
  return reach.some((part) => compareBytes(part.from, from) <= 0 && compareEnds(part.to, to) >= 0)
}

/** The parts of `keys` that are within reach. */
export function within(reach: Reach, keys: Keys): Keys[] {
  return reach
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
