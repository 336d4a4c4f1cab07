/**
 * Where one is in the console, as the address says it after `#`, so that a link leads back to every place and the console works
 * below any path:
 *
 *     #/                                      the cluster
 *     #/leases, #/users                       leases, locks and elections; users and roles
 *     #/users/ada, #/roles/app                a user, a role
 *     #/members/8e9e05c52164694d              a member
 *     #/keys?find=/config/                    the keys that begin so
 *     #/keys?folder=/config/                  a folder
 *     #/keys?key=/config/color&revision=12    a key, as it is now or as it was
 *     #/keys?api=2&key=/config/color          a key of API 2
 *
 * A key is written as the bytes that it has: those outside of UTF-8 come back, too.
 */
import { bytesOf, textOf } from '@etcd-ts/api'

export interface KeysRoute {
  readonly page: 'keys'
  /** The keys of API 2, which are others; default: those of API 3. */
  readonly api?: 2 | undefined
  /** The key that is shown; without one, and without a folder, it is the tree alone. */
  readonly key?: string | undefined
  /** The folder that is shown: what the keys in it begin with. */
  readonly folder?: string | undefined
  /** The state of the store that is shown; default: the newest. */
  readonly revision?: number | undefined
  /** Only keys that begin so are in the tree; default: all. */
  readonly find?: string | undefined
}

/** A member by its id, as `etcdctl` writes it. */
export interface MemberRoute {
  readonly page: 'member'
  readonly id: string
}

/** A user or a role. */
export interface NamedRoute {
  readonly page: 'user' | 'role'
  readonly name: string
}

/** A page that is always the same. */
export interface PlainRoute {
  readonly page: 'cluster' | 'leases' | 'users'
}

export type Route = PlainRoute | MemberRoute | NamedRoute | KeysRoute

export function addressOf(route: Route): string {
  if (route.page === 'cluster') return '#/'
  if (route.page === 'member') return `#/members/${route.id}`
  if (route.page === 'user' || route.page === 'role') return `#/${route.page}s/${escaped(route.name)}`
  if (route.page !== 'keys') return `#/${route.page}`
  const { api, find, folder, key, revision } = route
  const parts = Object.entries({ api, find, folder, key, revision })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${escaped(String(value))}`)
  return parts.length === 0 ? '#/keys' : `#/keys?${parts.join('&')}`
}

/** @returns the first page for an address that names none */
export function routeOf(address: string): Route {
  const [path = '', query = ''] = address.split(/\?(.*)/s)
  const [, member] = /^#\/members\/([\da-f]+)$/.exec(path) ?? []
  if (member !== undefined) return { page: 'member', id: member }
  const [, kind, name] = /^#\/(user|role)s\/(.+)$/s.exec(path) ?? []
  if (name !== undefined) return { page: kind === 'user' ? 'user' : 'role', name: unescaped(name) }
  if (path === '#/leases') return { page: 'leases' }
  if (path === '#/users') return { page: 'users' }
  if (path !== '#/keys') return { page: 'cluster' }
  const parts = new Map(query.split('&').map((part) => [part.split('=', 1)[0], part.replace(/^[^=]*=?/, '')]))
  const [find, folder, key, revision] = ['find', 'folder', 'key', 'revision'].map((name) => {
    const value = parts.get(name)
    return value === undefined ? undefined : unescaped(value)
  })
  const at = Number(revision)
  return {
    page: 'keys',
    ...(parts.get('api') === '2' && { api: 2 }),
    ...(find !== undefined && { find }),
    ...(folder !== undefined && { folder }),
    ...(key !== undefined && { key }),
    ...(Number.isSafeInteger(at) && at > 0 && { revision: at }),
  }
}

/** What stays readable in an address. */
const PLAIN = /[\w/.:@,~-]/

/** A text in an address, as the bytes that it has. Slashes stay. */
export function escaped(text: string): string {
  return Array.from(bytesOf(text), (byte) => {
    const character = String.fromCharCode(byte)
    return PLAIN.test(character) ? character : `%${byte.toString(16).padStart(2, '0')}`
  }).join('')
}

function unescaped(text: string): string {
  const bytes: number[] = []
  // Browsers and people leave other characters as they are.
  for (const [part] of text.matchAll(/%[\da-f]{2}|[^%]+|%/gi)) {
    if (/^%./.test(part)) bytes.push(Number.parseInt(part.slice(1), 16))
    else bytes.push(...bytesOf(part))
  }
  return textOf(Uint8Array.from(bytes))
}
