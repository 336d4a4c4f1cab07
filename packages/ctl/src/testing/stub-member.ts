import { createServer, type AddressInfo } from 'node:net'
import type { TestContext } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcServer, type Method } from '@etcd-ts/grpc'

const { Watch } = etcdserverpb.WatchService

/** The path and handler of a stub member's method. */
export type StubMethod = readonly [path: string, method: Method]

/** Starts a member with the methods of a test. @returns its endpoint */
export async function startStub(t: TestContext, methods: readonly StubMethod[]): Promise<string> {
  const grpc = new GrpcServer({ services: new Map(methods) })
  const server = createServer((socket) => grpc.handle(socket))
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.after(async () => {
    server.close()
    await grpc.close(0)
  })
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** The watch requests that a member has received. */
export interface StubWatches {
  readonly method: StubMethod
  readonly creations: etcdserverpb.WatchCreateRequest[]
  /** `hasleader` of each stream. */
  readonly leaders: (string | undefined)[]
}

/** Accepts every watcher at revision 7 and sends it `responses`. Progress notifications report revision 7, too. */
export function stubWatches(responses: readonly etcdserverpb.WatchResponseInit[]): StubWatches {
  const creations: etcdserverpb.WatchCreateRequest[] = []
  const leaders: (string | undefined)[] = []
  const method: Method = {
    kind: 'stream',
    handle(call) {
      leaders.push(call.metadata.get('hasleader'))
      const send = (response: etcdserverpb.WatchResponseInit): void => {
        call.write(Watch.response.encode(response))
      }
      call.onMessage = (bytes) => {
        const { requestUnion } = Watch.request.decode(Buffer.from(bytes))
        if (requestUnion?.case === 'progressRequest') send({ watchId: -1n, header: { revision: 7 } })
        if (requestUnion?.case !== 'createRequest') return
        const watchId = BigInt(creations.length)
        creations.push(requestUnion.value)
        send({ watchId, created: true, header: { revision: 7 } })
        for (const response of responses) send({ ...response, watchId })
      }
    },
  }
  return { method: [Watch.path, method], creations, leaders }
}
