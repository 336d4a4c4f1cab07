/** Bugs that are planted below the client, to show that the scenarios find a broken promise. */
import { bytesOf, etcdserverpb, mvccpb, textOf } from '@etcd-ts/api'
import { Code, GrpcError } from '@etcd-ts/grpc'
import { barrier, election, lock, semaphore } from './claim-scenarios.ts'
import { queue } from './queue-scenario.ts'
import type { Scenario } from './recipe-simulation.ts'
import { restore } from './restore-scenario.ts'
import type { ClientPlant } from './sim-client.ts'
import { transact, update } from './update-scenarios.ts'
import { live, services, topic } from './watch-scenarios.ts'

const { Range, Txn } = etcdserverpb.KVService
const { LeaseGrant } = etcdserverpb.LeaseService
const { Watch } = etcdserverpb.WatchService
const { PUT, DELETE } = mvccpb.EventType

/** Changes the requests of a method. */
function sending(
  method: { readonly path: string },
  change: (request: Uint8Array) => Uint8Array,
): ClientPlant {
  return (transport) => ({
    unary: (path, request, options) =>
      transport.unary(path, path === method.path ? change(request) : request, options),
  })
}

/** Changes the responses of a method. */
function receiving(
  method: { readonly path: string },
  change: (response: Uint8Array) => Uint8Array,
): ClientPlant {
  return (transport) => ({
    async unary(path, request, options) {
      const response = await transport.unary(path, request, options)
      return path === method.path ? change(response) : response
    },
  })
}

/** Drops the conditions of the transactions that mention `text`. */
function unconditional(text: string): ClientPlant {
  return sending(Txn, (request) => {
    if (!textOf(request).includes(text)) return request
    return Txn.request.encode({ success: Txn.request.decode(request).success })
  })
}

/** Diverts the puts of transactions that mention `text` from the keys with a prefix to other keys. */
function misplacing(prefix: string, text = ''): ClientPlant {
  return sending(Txn, (request) => {
    if (!textOf(request).includes(text)) return request
    const txn = Txn.request.decode(request)
    for (const { request: step } of txn.success) {
      if (step?.case === 'requestPut' && textOf(step.value.key).startsWith(prefix))
        step.value.key = bytesOf(`/misplaced${textOf(step.value.key)}`)
    }
    return Txn.request.encode(txn)
  })
}

/** Drops the watch responses that contain certain events. */
function missing(isMissed: (event: mvccpb.Event) => boolean): ClientPlant {
  return (transport) => ({
    stream(path, listener, options) {
      const onMessage = (message: Uint8Array): void => {
        if (path !== Watch.path || !Watch.response.decode(message).events.some(isMissed))
          listener.onMessage(message)
      }
      return transport.stream(
        path,
        { onMessage, onDrain: () => undefined, onEnd: (error) => listener.onEnd(error) },
        options,
      )
    },
  })
}

/** Diverts the watchers that a client has for the keys that it has put itself. */
const watchingInVain: ClientPlant = (transport) => {
  const own = new Set<string>()
  const remember = (request: Uint8Array): Uint8Array => {
    for (const { request: step } of Txn.request.decode(request).success)
      if (step?.case === 'requestPut') own.add(textOf(step.value.key))
    return request
  }
  const divert = (message: Uint8Array): Uint8Array => {
    const { requestUnion } = Watch.request.decode(message)
    if (requestUnion?.case === 'createRequest' && own.has(textOf(requestUnion.value.key)))
      requestUnion.value.key = bytesOf('/other')
    return Watch.request.encode({ requestUnion })
  }
  return {
    ...sending(Txn, remember)(transport),
    async stream(path, listener, options) {
      const stream = await transport.stream(path, listener, options)
      return path === Watch.path ? { ...stream, write: (message) => stream.write(divert(message)) } : stream
    },
  }
}

const retrying: ClientPlant = (transport) => ({
  unary: (path, request, options) =>
    transport.unary(path, request, options).catch((error: GrpcError) => {
      throw error.code === Code.Unavailable
        ? new GrpcError(error.code, error.message, { unprocessed: true })
        : error
    }),
})

/** For each bug, the scenario that must find it, what that must report, and the outages that the bug needs to show. */
export const plants: Readonly<Record<string, readonly [ClientPlant, Scenario, RegExp, ...string[]]>> = {
  'writes that ignore `holding`': [unconditional('/fenced'), lock, /had lost its claim/],
  'holders that do not watch their key': [watchingInVain, lock, /has not noticed/],
  'clients that overestimate their TTL': [
    receiving(LeaseGrant, (response) =>
      LeaseGrant.response.encode({ ID: LeaseGrant.response.decode(response).ID, TTL: 60n }),
    ),
    semaphore,
    /too many holders/,
    'paused client',
    'paused client',
    'partitioned client',
  ],
  'observers that see other values': [
    receiving(Range, (response) => {
      const range = Range.response.decode(response)
      return Range.response.encode({
        ...range,
        kvs: range.kvs.map((kv) => ({ ...kv, value: bytesOf('999') })),
      })
    }),
    election,
    /never led/,
  ],
  'a barrier that counts one too many': [
    receiving(Range, (response) => {
      const range = Range.response.decode(response)
      return Range.response.encode({ ...range, count: range.count > 1 ? range.count + 1 : range.count })
    }),
    barrier,
    /opened for 2/,
  ],
  'attempts that are not counted': [misplacing('/jobs/attempts/'), queue, /was claimed \d+ times/],
  'tasks that are added without their delay': [misplacing('/jobs/delayed/'), queue, /ahead of its start/],
  'retries without a delay': [misplacing('/jobs/delayed/', '/jobs/taken/'), queue, /before its delay/],
  'dead letters that are not stored': [misplacing('/jobs/dead/'), queue, /neither done nor dead/],
  'watches that drop deletions': [missing(({ type }) => type === DELETE), live, /the map has .* at/],
  'watches that fall silent': [
    missing(() => true),
    live,
    /is not stale/,
    ...Array<string>(8).fill('NOSPACE'),
  ],
  'watches that drop messages': [
    missing(({ type, kv }) => type === PUT && kv!.modRevision % 3 === 0),
    topic,
    /got message/,
  ],
  'clients that cannot confirm a restore': [
    receiving(Range, (response) => {
      const range = Range.response.decode(response)
      return Range.response.encode({ ...range, header: { ...range.header, clusterId: 0n } })
    }),
    restore,
    /the new value at the watch/,
  ],
  'services that do not come back': [misplacing('/services/'), services, /the registered services/],
  'retries after an unknown outcome': [retrying, update, /was applied/, 'lost response', 'lost response'],
  'commits without conditions': [unconditional('/lists/'), transact, /not based on the latest/],
  'reads that ignore their revision': [
    sending(Range, (request) => Range.request.encode({ ...Range.request.decode(request), revision: 0n })),
    transact,
    /saw half/,
  ],
}
