// The requests of shapes.test.ts. They are sent in this order, so later ones read what earlier ones have written.
import type { Listeners } from './listeners.ts'

export interface ShapeRequest {
  readonly name: string
  readonly method: string
  readonly path: string
  readonly body?: string
  readonly headers?: Readonly<Record<string, string>>
  /** Default: `client`. */
  readonly listener?: keyof Listeners
  /** For a response that does not end: the number of its lines to read. */
  readonly lines?: number
  /** Whether it is sent only once, and not in every version of HTTP. */
  readonly isOnce?: boolean
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const under = (prefix: string): object => ({ key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) })
const pair = (key: string, bytes: number): object => ({ key: base64(key), value: base64('v'.repeat(bytes)) })

function post(name: string, path: string, body: object | string, more?: Partial<ShapeRequest>): ShapeRequest {
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  return { name: `gateway: ${name}`, method: 'POST', path: `/v3/${path}`, body: text, ...more }
}

function page(method: string, path: string, more?: Partial<ShapeRequest>): ShapeRequest {
  return { name: `${more?.listener ?? 'client'}: ${method} ${path.slice(0, 60)}`, method, path, ...more }
}

/** On both sides of each size at which either server changes its way of responding. */
const VALUE_BYTES = [10, 1200, 1600, 3200, 7000, 60_000, 140_000, 600_000]
const INVALID_TOKEN = { headers: { Authorization: 'a.1' } }
const TRAILERS = { headers: { TE: 'trailers' } }

export const v3Requests: readonly ShapeRequest[] = [
  ...VALUE_BYTES.flatMap((bytes) => [
    post(`put of ${bytes} bytes`, 'kv/put', pair(`${bytes}/`, bytes), { isOnce: true }),
    post(`range of ${bytes} bytes`, 'kv/range', under(`${bytes}`)),
  ]),
  ...Array.from({ length: 15 }, (_, txn) => {
    const success = Array.from({ length: 100 }, (_, i) => ({ request_put: pair(`many/${txn}/${i}`, 100) }))
    return post(`transaction ${txn} of many puts`, 'kv/txn', { success }, { isOnce: true })
  }),
  post('range of many keys', 'kv/range', under('many')),
  post('range of many keys, with trailers', 'kv/range', under('many'), TRAILERS),
  post('range of a few of many keys', 'kv/range', { ...under('many'), limit: 2, sort_target: 'VALUE' }),
  post('count of many keys', 'kv/range', { ...under('many'), count_only: true }),
  post('small range, with trailers', 'kv/range', under('10'), TRAILERS),
  post('transaction with a large range', 'kv/txn', { success: [{ request_range: under('many') }] }),
  post('put with a large previous value', 'kv/put', { ...pair('140000/', 140_000), prev_kv: true }),
  post('deletion of many keys', 'kv/deleterange', { ...under('many'), prev_kv: true }, { isOnce: true }),
  post('member list', 'cluster/member/list', {}),
  post('status', 'maintenance/status', ''),
  post('lease grant', 'lease/grant', { ID: 7, TTL: 600 }, { isOnce: true }),
  post('lease renewal', 'lease/keepalive', { ID: 7 }),
  post('stream without a request', 'lease/keepalive', ''),
  post(
    'watch of a small event',
    'watch',
    { create_request: { ...under('10'), start_revision: 1 } },
    { lines: 2 },
  ),
  post(
    'watch of a large event',
    'watch',
    { create_request: { ...under('600000'), start_revision: 1 } },
    { lines: 2 },
  ),
  post('failing range', 'kv/range', { ...under('10'), revision: 1_000_000 }),
  post('failing range, with trailers', 'kv/range', { ...under('10'), revision: 1_000_000 }, TRAILERS),
  post('unknown lease', 'lease/revoke', { ID: 8 }),
  post('existing lease', 'lease/grant', { ID: 7, TTL: 600 }),
  post('too large a put', 'kv/put', pair('a', 1_600_000), { isOnce: true }),
  post('malformed request', 'kv/range', '{'),
  post('malformed request, with trailers', 'kv/range', '{', TRAILERS),
  post('long error', 'kv/range', { limit: 'x'.repeat(10), key: '!'.repeat(3000) }),
  post('malformed stream', 'election/observe', '{'),
  post('unknown method', 'kv/nothing', {}),
  post('unknown method, with trailers', 'kv/nothing', {}, TRAILERS),
  post('expected continuation', 'kv/range', under('10'), {
    headers: { Expect: '100-continue' },
    isOnce: true,
  }),
  ...['GET', 'HEAD', 'OPTIONS'].map((method) => page(method, '/v3/kv/range')),
  ...['/v3', '//version', '/nothing', '/version', '/debug/vars'].map((path) => page('GET', path)),
  ...['HEAD', 'POST'].map((method) => page(method, '/version')),
  page('GET', '/%zz', { isOnce: true }),
  page('GET', '/a b', { isOnce: true }),
  ...(['client', 'metrics'] as const).flatMap((listener) => [
    ...['/health', '/livez', '/readyz', '/metrics'].flatMap((path) =>
      ['GET', 'HEAD', 'POST'].map((method) => page(method, path, { listener })),
    ),
    ...['/readyz?verbose', '/readyz/non_learner', '/readyz/nothing'].map((path) =>
      page('GET', path, { listener }),
    ),
    page('GET', '/metrics?gzip', { listener, headers: { 'Accept-Encoding': 'gzip' } }),
  ]),
  page('GET', '/nothing', { listener: 'metrics' }),
  ...['/version', '/members', '/raft/probing', '/nothing'].map((path) =>
    page('GET', path, { listener: 'peer' }),
  ),
  ...[
    post('user', 'auth/user/add', { name: 'root', options: { no_password: true } }),
    post('role', 'auth/user/grant', { user: 'root', role: 'root' }),
  ].map((request) => ({ ...request, isOnce: true })),
  post('alarm', 'maintenance/alarm', { action: 'ACTIVATE', memberID: 1, alarm: 'CORRUPT' }, { isOnce: true }),
  post('put during an alarm', 'kv/put', pair('a', 1)),
  ...(['client', 'metrics'] as const).flatMap((listener) =>
    ['/health?failing', '/readyz?failing'].map((path) => page('GET', path, { listener })),
  ),
  post(
    'end of the alarm',
    'maintenance/alarm',
    { action: 'DEACTIVATE', memberID: 1, alarm: 'CORRUPT' },
    { isOnce: true },
  ),
  post('start of authentication', 'auth/enable', {}, { isOnce: true }),
  post('range without a token', 'kv/range', under('10')),
  post('range with an invalid token', 'kv/range', under('10'), INVALID_TOKEN),
  post('failing stream', 'maintenance/snapshot', {}, INVALID_TOKEN),
  post('failing stream, with trailers', 'maintenance/snapshot', {}, TRAILERS),
]

function setV2(key: string, bytes: number): ShapeRequest {
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
  return page('PUT', `/v2/keys/${key}`, { headers, body: `value=${'v'.repeat(bytes)}`, isOnce: true })
}

export const v2Requests: readonly ShapeRequest[] = [
  // A GET has 2,048 bytes for one of the first values.
  ...[1959, 1960, 1961, 1962, 1963, 1964, 1965, 1966, ...VALUE_BYTES].flatMap((bytes) => [
    setV2(`${bytes}`, bytes),
    ...['GET', 'HEAD'].map((method) => page(method, `/v2/keys/${bytes}`)),
  ]),
  ...Array.from({ length: 40 }, (_, i) => setV2(`dir/${i % 4}/%C3%A9${i}`, 5000)),
  ...['/dir', '/dir/0', '/dir?recursive=true', '?recursive=true&sorted=true'].map((key) =>
    page('GET', `/v2/keys${key}`),
  ),
  page('HEAD', '/v2/keys/dir?recursive=true'),
  page('GET', '/v2/keys/10?quorum=true'),
  page('GET', '/v2/keys/10?wait=true&waitIndex=1'),
  page('GET', '/v2/keys/600000?wait=true&waitIndex=1'),
  page('GET', '/v2/keys/10?wait=true&waitIndex=1&stream=true', { lines: 1 }),
  page('DELETE', '/v2/keys/600000', { isOnce: true }),
  page('GET', '/v2/keys/nothing'),
  page('GET', `/v2/keys/${'long'.repeat(600)}`),
  page('PUT', '/v2/keys/10?prevExist=false'),
  page('PUT', '/v2/keys/10?ttl=x'),
  ...['PATCH', 'OPTIONS'].map((method) => page(method, '/v2/keys/10')),
  ...['members', 'members/leader', 'machines', 'stats/self', 'stats/leader', 'stats/store', 'nothing'].map(
    (path) => page('GET', `/v2/${path}`),
  ),
  ...['enable', 'users', 'roles', 'users/nobody'].map((path) => page('GET', `/v2/auth/${path}`)),
  page('HEAD', '/v2/machines'),
  page('POST', '/v2/members'),
  // etcd 3.5 sometimes fails a membership change that directly follows another.
  { ...page('DELETE', '/v2/members/1'), isOnce: true },
]
