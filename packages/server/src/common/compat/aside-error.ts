import { statusTable } from '@etcd-ts/api'
import { type CallContext, GrpcError } from '@etcd-ts/grpc'

/**
 * How a stalled or full member rejects a call of etcd's Go client, which is known by its version header. That client
 * repeats a write at the next endpoint only after an error with exactly this text.
 */
export function errorForGoClient({ metadata }: CallContext): GrpcError | undefined {
  const { code, text } = statusTable.noConnection
  return metadata.get('client-api-version') === undefined ? undefined : new GrpcError(code, text)
}
