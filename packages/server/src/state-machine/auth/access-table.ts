/**
 * Authorization requirements while authentication is enabled, with one row per HTTP route. A path without a row returns
 * 404. Those of the gRPC methods are in `rpc/method-table.ts`.
 */

/**
 * The requirement of a v2 request while v3 authentication is enabled. The v2 API's own users and roles are checked
 * afterwards.
 *
 * - `openV2`: the v2 API is open (see `v2/v2-gate.ts`).
 * - `openV2OrUser`: the v2 API is open, or the request has v3 credentials.
 * - `openV2OrSetup`: the v2 API is open, its own authentication is enabled, or the request is from v3's root.
 * - `root`: a v3 user with the root role.
 */
export type V2Need = 'openV2' | 'openV2OrUser' | 'openV2OrSetup' | 'root'

/** A route matches its path and every path below it. */
interface Route {
  readonly path: string
}

export interface V2Route extends Route {
  readonly servedBy: 'v2'
  /** For GET and HEAD. */
  readonly read: V2Need
  readonly write: V2Need
}

export type ClientRoute =
  | V2Route
  | (Route & { readonly servedBy: 'gateway'; readonly needs: 'rowOfMethod' })
  | (Route & { readonly servedBy: 'pprof'; readonly needs: 'root' })
  | (Route & {
      readonly servedBy: 'console' | 'health' | 'version' | 'metrics' | 'debugVars'
      readonly needs: 'nothing'
    })

export const clientRoutes: readonly ClientRoute[] = [
  { path: '/v2/keys', servedBy: 'v2', read: 'openV2', write: 'openV2' },
  { path: '/v3', servedBy: 'gateway', needs: 'rowOfMethod' },
  { path: '/v3beta', servedBy: 'gateway', needs: 'rowOfMethod' },
  { path: '/v2/auth', servedBy: 'v2', read: 'openV2OrSetup', write: 'openV2OrSetup' },
  { path: '/v2/members', servedBy: 'v2', read: 'openV2OrUser', write: 'root' },
  { path: '/v2/machines', servedBy: 'v2', read: 'openV2OrUser', write: 'root' },
  { path: '/v2/stats', servedBy: 'v2', read: 'openV2OrUser', write: 'root' },
  { path: '/ui', servedBy: 'console', needs: 'nothing' },
  { path: '/health', servedBy: 'health', needs: 'nothing' },
  { path: '/livez', servedBy: 'health', needs: 'nothing' },
  { path: '/readyz', servedBy: 'health', needs: 'nothing' },
  { path: '/version', servedBy: 'version', needs: 'nothing' },
  { path: '/metrics', servedBy: 'metrics', needs: 'nothing' },
  { path: '/debug/vars', servedBy: 'debugVars', needs: 'nothing' },
  { path: '/debug/pprof', servedBy: 'pprof', needs: 'root' },
]

export interface PeerRoute extends Route {
  /**
   * - `peerPort`: any connection. The peer protocol has no users; peer TLS controls who can connect.
   * - `rootOrMember`: root's token, or the headers with which members identify themselves in Raft requests.
   */
  readonly needs: 'peerPort' | 'rootOrMember'
}

/** The HTTP routes served on peer URLs. The first match wins. */
export const peerRoutes: readonly PeerRoute[] = [
  { path: '/raft', needs: 'peerPort' },
  { path: '/leases', needs: 'peerPort' },
  { path: '/members/promote', needs: 'rootOrMember' },
  { path: '/members', needs: 'peerPort' },
  { path: '/downgrade/enabled', needs: 'peerPort' },
  { path: '/version', needs: 'peerPort' },
]

export function routeOf<Row extends Route>(routes: readonly Row[], path: string): Row | undefined {
  for (const route of routes) {
    const { length } = route.path
    if (path.startsWith(route.path) && (path.length === length || path[length] === '/')) return route
  }
  return undefined
}
