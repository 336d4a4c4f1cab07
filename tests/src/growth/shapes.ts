// Requests that can be built in any size: each part of each method and route, alone and in pairs.
import { type ServiceMethod, gatewayMethods, services } from '@etcd-ts/api'
import type { SeededRandom } from '@etcd-ts/testkit'
import type { Header } from '../hostile/odd-values.ts'
import type { Protocol } from '../hostile/protocols.ts'
import { routesOf } from '../hostile/routes.ts'
import { JSON_VALUES, json, partsOf, protobuf, times, typical } from './parts.ts'

export interface Request {
  readonly protocol: Protocol
  readonly method: string
  readonly path: string
  readonly headers: readonly Header[]
  /** In latin1. */
  readonly messages: readonly string[]
}

/** The parts that can grow within one request. */
interface Family {
  readonly name: string
  readonly parts: readonly string[]
  /** Just below each default limit that applies, in ascending order. */
  readonly limitsBytes: readonly number[]
  build(parts: readonly string[], count: number): Request
}

export interface Shape {
  readonly name: string
  readonly limitsBytes: readonly number[]
  /** Builds the request in about this size. */
  build(bytes: number): Request
}

export function sizeOf({ path, headers, messages }: Request): number {
  return [path, ...headers.flat(), ...messages].reduce((sum, { length }) => sum + length, 0)
}

function methodFamily(
  protocol: Protocol,
  path: string,
  { request: codec, clientStreaming }: ServiceMethod,
): Family {
  const encoding = protocol === 'gRPC' ? protobuf : json
  const parts = new Map(partsOf(codec, encoding).map((part) => [part.name, part]))
  // A stream need not respond to every request, so one follows that does get a response.
  const last = encoding.message(
    codec.fields
      .slice(0, 1)
      .flatMap((field) => (field.codec ? [[field, encoding.message([])] as const] : [])),
  )
  return {
    name: `${protocol} ${path}`,
    parts: [...parts.keys()],
    limitsBytes: protocol === 'gRPC' ? [1_500_000, 2_050_000] : [2_000_000, 8_000_000],
    build(names, count) {
      let id = 0
      const members = names.flatMap((name) => parts.get(name)!.members(count, () => id++))
      const message = encoding.message([...typical(codec, encoding, 0), ...members])
      const method = protocol === 'WebSocket' ? 'GET' : 'POST'
      return { protocol, method, path, headers: [], messages: clientStreaming ? [message, last] : [message] }
    },
  }
}

/** A family whose parts are each of `places` with each of `values`. */
function textFamily(
  name: string,
  limitsBytes: readonly number[],
  places: readonly string[],
  values: Readonly<Record<string, (count: number) => string>>,
  build: (texts: readonly Header[]) => Pick<Request, 'method' | 'path' | 'headers' | 'messages'>,
): Family {
  const parts = new Map(
    places.flatMap((place) =>
      Object.entries(values).map(([kind, value]) => [`${place} as ${kind}`, { place, value }]),
    ),
  )
  return {
    name,
    limitsBytes,
    parts: [...parts.keys()],
    build: (names, count) => ({
      protocol: 'HTTP/1.1',
      ...build(names.map((part) => parts.get(part)!).map(({ place, value }) => [place, value(count)])),
    }),
  }
}

const repeating = (...fillers: string[]): Record<string, (count: number) => string> =>
  Object.fromEntries(fillers.map((filler) => [`"${filler}"`, (count: number) => filler.repeat(count)]))
const HEADERS = [
  'authorization',
  'content-type',
  'accept-encoding',
  'cookie',
  'origin',
  'grpc-timeout',
  'grpc-metadata-a-bin',
]

function headFamily({ method, path }: Pick<Request, 'method' | 'path'>): Family {
  const values = repeating('y', '1', '/y', '/..', '%ff', 'a=1&', 'a,', ';a=1')
  return textFamily(`head of ${method} ${path}`, [15_000], ['/', '?', ...HEADERS], values, (texts) => ({
    method,
    path:
      path +
      texts
        .filter(([place]) => !HEADERS.includes(place))
        .flat()
        .join(''),
    headers: texts.filter(([place]) => HEADERS.includes(place)),
    messages: [''],
  }))
}

/** @param places a dot stands for a nested object */
function v2JsonFamily(method: string, path: string, places: readonly string[]): Family {
  const memberOf = ([place, text]: Header): string =>
    place
      .split('.')
      .reduceRight((inner, name) => `{"${name}":${inner}}`, text)
      .slice(1, -1)
  return textFamily(`body of ${method} ${path}`, [1_000_000], [...places, 'z'], JSON_VALUES, (texts) => ({
    method,
    path,
    headers: [['content-type', 'application/json']],
    messages: [`{"user":"x","role":"x","password":"x",${texts.map(memberOf).join()}}`],
  }))
}

const v2Form = textFamily(
  'body of PUT /v2/keys/x',
  [1_500_000, 10_000_000],
  ['value', 'prevValue', 'prevIndex', 'ttl', 'dir', 'z'],
  repeating('y', '0', '1', '+', '<', '%01', '%ff', '\xff', '&a=1'),
  (texts) => ({
    method: 'PUT',
    path: '/v2/keys/x',
    headers: [['content-type', 'application/x-www-form-urlencoded']],
    messages: [texts.map((pair) => pair.join('=')).join('&')],
  }),
)

/** Observe waits for a leader, and has the request of Leader. The work of a method without fields depends only on the store. */
const canGrow = ({ path, request }: ServiceMethod): boolean =>
  request.fields.length > 0 && !path.endsWith('/Observe')

const families: readonly Family[] = [
  ...Object.values(services)
    .flatMap((service) => Object.values(service))
    .filter(canGrow)
    .map((method) => methodFamily('gRPC', method.path, method)),
  ...[...gatewayMethods]
    .filter(([, method]) => canGrow(method))
    .flatMap(([path, method]) => [
      methodFamily('HTTP/1.1', path, method),
      ...(method.clientStreaming ? [methodFamily('WebSocket', path, method)] : []),
    ]),
  ...routesOf.client
    .filter(
      ({ protocol, method, path }) =>
        protocol === 'HTTP/1.1' && (method !== 'POST' || path === '/v3/kv/range') && !path.includes('wait'),
    )
    .map(headFamily),
  v2Form,
  v2JsonFamily('PUT', '/v2/auth/users/x', ['user', 'password', 'roles', 'grant', 'revoke']),
  v2JsonFamily('PUT', '/v2/auth/roles/x', ['role', 'permissions.kv.read', 'grant.kv.read', 'revoke.kv.read']),
  v2JsonFamily('POST', '/v2/members', ['peerURLs']),
]

export function shapeOf(familyName: string, ...parts: string[]): Shape {
  const family = families.find(({ name }) => name === familyName)!
  const emptyBytes = (): number => sizeOf(family.build(parts, 1))
  return {
    name: `${familyName}: ${parts.join(' and ')}`,
    limitsBytes: family.limitsBytes,
    build(bytes) {
      let count = Math.floor((1000 * bytes) / (sizeOf(family.build(parts, 1001)) - emptyBytes()))
      for (;;) {
        const request = family.build(parts, count)
        if (sizeOf(request) <= 1.02 * bytes) return request
        count = Math.floor((count * bytes) / sizeOf(request))
      }
    },
  }
}

export const GRPC_TXN = 'gRPC /etcdserverpb.KV/Txn'

/** Shapes that are always tried, because a plain implementation is quadratic in them or does not yield. */
export const hardShapes: readonly Shape[] = [
  shapeOf(
    GRPC_TXN,
    'success.request_delete_range.range_end in a tree',
    'success.request_put.ignore_lease in a tree',
  ),
  shapeOf(GRPC_TXN, 'compare in a row'),
  shapeOf(
    'HTTP/1.1 /v3/kv/txn',
    'success.request_range.range_end in a tree',
    'success.request_put.prev_kv in a tree',
  ),
  shapeOf('HTTP/1.1 /v3/kv/put', 'lease as a number'),
]

/** Every part once alone and once with another of its request, in random order. */
export function allShapes(random: SeededRandom): Shape[] {
  const rest = families.flatMap(({ name, parts }) =>
    parts.flatMap((part) => [shapeOf(name, part), shapeOf(name, part, parts[random.below(parts.length)]!)]),
  )
  return times(rest.length, () => rest.splice(random.below(rest.length), 1)[0]!)
}
