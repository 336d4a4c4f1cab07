import type { CallContext, Method, ServiceTable } from '@etcd-ts/grpc'
import type { LabelledValues } from './labelled-values.ts'

/** Returns the same services, which count each call by its kind and by the API version that its client states. */
export function countingClients(services: ServiceTable, requests: LabelledValues): ServiceTable {
  const countUnary = counterOf('unary', requests)
  const countStream = counterOf('stream', requests)
  const counting = (method: Method): Method =>
    method.kind === 'unary'
      ? {
          kind: 'unary',
          handle(call, request) {
            countUnary(call)
            method.handle(call, request)
          },
        }
      : {
          kind: 'stream',
          handle(call) {
            countStream(call)
            method.handle(call)
          },
        }
  return new Map(Array.from(services, ([path, method]) => [path, counting(method)]))
}

function counterOf(type: string, requests: LabelledValues): (call: CallContext) => void {
  // Most calls have the version of the one before, and need no look-up.
  let lastVersion: string | undefined
  let last = { value: 0 }
  return ({ metadata }) => {
    const version = metadata.get('client-api-version') ?? 'unknown'
    if (version !== lastVersion) {
      lastVersion = version
      last = requests.child(type, version)
    }
    last.value++
  }
}
