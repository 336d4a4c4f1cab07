// Every route of the server's tables, over every protocol that reaches it.
import {
  type AnyCodec,
  type ServiceMethod,
  etcdserverpb,
  gatewayMethods,
  leasepb,
  services,
} from '@etcd-ts/api'
import { clientRoutes, peerRoutes } from '@etcd-ts/server'
import { type Message, NAME, extremeMessages, jsonOf, protobufOf, typicalMessage } from './messages.ts'
import { oddBodies } from './odd-values.ts'
import type { Protocol } from './protocols.ts'

export interface Route {
  readonly protocol: Protocol
  readonly method: string
  readonly path: string
  /** A body that is likely to succeed. */
  readonly typical: Buffer
  /** Bodies with each extreme value of each field, and one that cannot be decoded. */
  readonly extremes: readonly Buffer[]
  /** Whether the client may send more after the first message. */
  readonly isStream: boolean
  /** Whether every request gets one response, without waiting for other clients. */
  readonly isAnswered: boolean
}

/** The methods that wait for the writes of other clients. */
export const WAITING_PATHS = /(?<!Health)\/(?:watch|observe|lock|campaign)$/i

const isAnswered = ({ path, clientStreaming, serverStreaming }: ServiceMethod): boolean =>
  !clientStreaming && !serverStreaming && !WAITING_PATHS.test(path)

const UNDECODABLE = Buffer.of(0xff)

type Bodies = Pick<Route, 'typical' | 'extremes'>

function bodiesOf(codec: AnyCodec, encode: (message: Message) => Buffer): Bodies {
  const extremes = extremeMessages(codec).map(encode)
  return { typical: encode(typicalMessage(codec)), extremes: [...extremes, UNDECODABLE] }
}

export const grpcRoutes: readonly Route[] = Object.values(services)
  .flatMap((service) => Object.values(service))
  .map((method) => ({
    protocol: 'gRPC',
    method: 'POST',
    path: method.path,
    isStream: method.clientStreaming,
    isAnswered: isAnswered(method),
    ...bodiesOf(method.request, protobufOf),
  }))

export const gatewayRoutes: readonly Route[] = [...gatewayMethods].flatMap(([path, method]) => {
  const bodies = bodiesOf(method.request, (message) => Buffer.from(`${jsonOf(message)}\n`))
  return (['HTTP/1.1', 'HTTP/2', 'WebSocket'] as const).map((protocol) => ({
    protocol,
    method: protocol === 'WebSocket' ? 'GET' : 'POST',
    path,
    isStream: method.clientStreaming,
    isAnswered: protocol !== 'WebSocket' && isAnswered(method),
    ...bodies,
  }))
})

/** What is served below the routes of the tables, which are prefixes. */
const BELOW: Readonly<Record<string, readonly string[]>> = {
  '/v2/keys': [`/${NAME}`, `/${NAME}?wait=true`],
  '/v2/auth': [`/users/${NAME}`, `/roles/${NAME}`],
  '/v2/members': ['/1'],
  '/v2/stats': ['/self', '/leader', '/store'],
  '/ui': ['/'],
  '/raft': ['/probing', '/snapshot', '/snapshot/rows', '/stream/message/1', '/stream/msgapp/1'],
  '/leases': ['/internal', '/renewals'],
  '/members': ['/hashkv', '/space', '/state/1'],
  '/members/promote': ['/1'],
}

function httpRoutes(table: readonly { readonly path: string }[], methods: string[], bodies: Bodies): Route[] {
  return table
    .flatMap(({ path }) => ['', ...(BELOW[path] ?? [])].map((rest) => path + rest))
    .flatMap((path) =>
      methods.map((method) => ({ method, path, isStream: false, isAnswered: false, ...bodies })),
    )
    .flatMap((route) => (['HTTP/1.1', 'HTTP/2'] as const).map((protocol) => ({ protocol, ...route })))
}

const form = { typical: Buffer.from('{}'), extremes: oddBodies }
const v2Routes = clientRoutes.filter(({ servedBy }) => servedBy === 'v2')
const pageRoutes = httpRoutes(
  clientRoutes.filter(({ servedBy }) => servedBy !== 'v2'),
  ['GET'],
  { ...form, extremes: [] },
)
const leases = bodiesOf(leasepb.LeaseInternalRequest, protobufOf)
const renewals = bodiesOf(etcdserverpb.LeaseKeepAliveRequest, protobufOf)

/** The routes of each kind of listener. */
export const routesOf = {
  client: [
    ...grpcRoutes,
    ...gatewayRoutes,
    ...pageRoutes,
    ...httpRoutes(v2Routes, ['GET', 'PUT', 'DELETE'], form),
  ],
  peer: httpRoutes(peerRoutes, ['GET', 'POST'], {
    typical: renewals.typical,
    extremes: [...oddBodies, ...leases.extremes, ...renewals.extremes],
  }),
  metrics: pageRoutes,
  grpcProxy: [...grpcRoutes, ...pageRoutes],
} as const satisfies Record<string, readonly Route[]>
