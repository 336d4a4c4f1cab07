/**
 * Routes live in the URL fragment, so that every view can be linked and the console works under any path prefix:
 *
 *     #/                                      the cluster
 *     #/space                                 what fills the store, and the steps to free it
 *     #/leases, #/users                       leases, locks and elections; users and roles
 *     #/users/ada, #/roles/app                a user, a role
 *     #/members/8e9e05c52164694d              a member
 *     #/keys?find=/config/                    the keys with a prefix
 *     #/keys?folder=/config/                  a folder
 *     #/keys?key=/config/color&revision=12    a key, optionally at an earlier revision
 *     #/keys?api=2&key=/config/color          a v2 key
 *
 * Keys are percent-encoded byte by byte, so invalid UTF-8 survives the round trip.
 */
import { bytesOf, textOf } from '@etcd-ts/api'

export interface KeysRoute {
  readonly page: 'keys'
  /** 2 selects the v2 keyspace, which is separate from that of v3. */
  readonly api?: 2 | undefined
  /** The selected key. If neither a key nor a folder is selected, only the tree is shown. */
  readonly key?: string | undefined
  /** The prefix of the selected folder. */
  readonly folder?: string | undefined
  /** Defaults to the current revision. */
  readonly revision?: number | undefined
  /** Limits the tree to the keys with this prefix. */
  readonly find?: string | undefined
}

/** A member, by its hexadecimal ID. */
export interface MemberRoute {
  readonly page: 'member'
  readonly id: string
}

export interface NamedRoute {
  readonly page: 'user' | 'role'
  readonly name: string
}

export interface PlainRoute {
  readonly page: 'cluster' | 'space' | 'leases' | 'users'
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

/** Parses a URL fragment. An unknown one yields the cluster page. */
export function routeOf(address: string): Route {
  const [path = '', query = ''] = address.split(/\?(.*)/s)
  const [, member] = /^#\/members\/([\da-f]+)$/.exec(path) ?? []
  if (member !== undefined) return { page: 'member', id: member }
  const [, kind, name] = /^#\/(user|role)s\/(.+)$/s.exec(path) ?? []
  if (name !== undefined) return { page: kind === 'user' ? 'user' : 'role', name: unescaped(name) }
  if (path === '#/space') return { page: 'space' }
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

/** Characters that are not percent-encoded. */
const PLAIN = /[\w/.:@,~-]/

/** Percent-encodes the bytes of a text, except for slashes and other `PLAIN` characters. */
export function escaped(text: string): string {
  return Array.from(bytesOf(text), (byte) => {
    const character = String.fromCharCode(byte)
    return PLAIN.test(character) ? character : `%${byte.toString(16).padStart(2, '0')}`
  }).join('')
}

function unescaped(text: string): string {
  const bytes: number[] = []
  // A typed or browser-normalized URL may also contain unescaped characters.
  for (const [part] of text.matchAll(/%[\da-f]{2}|[^%]+|%/gi)) {
    if (/^%./.test(part)) bytes.push(Number.parseInt(part.slice(1), 16))
    else bytes.push(...bytesOf(part))
  }
  return textOf(Uint8Array.from(bytes))
}
