// The expected response of each HTTP route to an anonymous client, under any combination of features.

export interface RouteRow {
  /** The path in the member's route table. */
  readonly route: string
  readonly method: string
  /** Default: the route. */
  readonly path?: string
  readonly body?: string
  /** Matches the status and the body, separated by a space. */
  readonly response: RegExp
  /** Overrides `response` while authentication is enabled. */
  readonly withAuth?: RegExp
  /** Overrides the other expectations on a learner. */
  readonly atLearner?: RegExp
}

const CLOSED = /^401 .*--enable-v2/
const ROOT_ONLY = /^401 .*role root/
const range = {
  method: 'POST',
  body: '{"key":"AA==","serializable":true}',
  response: /^200 {"header"/,
  withAuth: /^400 .*user name is empty/,
}
const change = { route: '/v2/members', body: '{"peerURLs":[]}', withAuth: ROOT_ONLY }

export const clientRouteRows: readonly RouteRow[] = [
  { route: '/v3', path: '/v3/kv/range', ...range },
  { route: '/v3beta', path: '/v3beta/kv/range', ...range },
  {
    route: '/v2/keys',
    method: 'PUT',
    path: '/v2/keys/a?value=b',
    response: /^201 .*"value":"b"/,
    withAuth: CLOSED,
  },
  { route: '/v2/keys', method: 'GET', path: '/v2/keys/a', response: /^200 .*"value":"b"/, withAuth: CLOSED },
  { route: '/v2/keys', method: 'DELETE', path: '/v2/keys/a', response: /^200 /, withAuth: CLOSED },
  {
    route: '/v2/auth',
    method: 'GET',
    path: '/v2/auth/users',
    response: /^200 {"users":null}/,
    withAuth: CLOSED,
  },
  {
    route: '/v2/auth',
    method: 'PUT',
    path: '/v2/auth/enable',
    response: /^409 .*No root user/,
    withAuth: CLOSED,
  },
  { route: '/v2/members', method: 'GET', response: /^200 .*"name":"m2"/, withAuth: CLOSED },
  { ...change, method: 'POST', response: /^400 .*no valid URLs/ },
  { ...change, method: 'PUT', path: '/v2/members/1', response: /^400 .*no valid URLs/ },
  { ...change, method: 'DELETE', path: '/v2/members/1', body: '', response: /^404 .*No such member/ },
  { route: '/v2/machines', method: 'GET', response: /^200 http:/, withAuth: CLOSED },
  {
    route: '/v2/stats',
    method: 'GET',
    path: '/v2/stats/self',
    response: /^200 {"name":"m/,
    withAuth: CLOSED,
  },
  { route: '/ui', method: 'GET', path: '/ui/', response: /^200 <!doctype html>/i },
  { route: '/health', method: 'GET', response: /^200 {"health":"true"/ },
  { route: '/livez', method: 'GET', response: /^200 ok/ },
  { route: '/readyz', method: 'GET', response: /^200 ok/, atLearner: /^503 .*non_learner failed/s },
  { route: '/version', method: 'GET', response: /^200 {"etcdserver":"3\./ },
  { route: '/metrics', method: 'GET', response: /^200 .*^etcd_server_has_leader 1$/ms },
  { route: '/debug/vars', method: 'GET', response: /^200 .*"raft.status"/s },
  { route: '/debug/pprof', method: 'GET', response: /^200 Profiles/, withAuth: /^401 .*root role/ },
]

export const peerRouteRows: readonly RouteRow[] = [
  { route: '/raft', method: 'POST', response: /^412 / },
  { route: '/leases', method: 'GET', response: /^405 / },
  { route: '/members', method: 'GET', response: /^200 .*"name":"m2"/ },
  {
    route: '/members/promote',
    method: 'POST',
    path: '/members/promote/1',
    response: /^404 .*not found/,
    withAuth: /^500 .*user name is empty/,
  },
  { route: '/downgrade/enabled', method: 'GET', response: /^200 false/ },
  { route: '/version', method: 'GET', response: /^200 {"etcdserver":"3\./ },
]
