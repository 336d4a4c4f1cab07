import { statusTable } from '@etcd-ts/api'
import { type CallContext, GrpcError } from '@etcd-ts/grpc'

/**
 * The error with which a member that has stepped aside rejects a call. etcd's Go client, which sends its version, repeats a write
 * at the next endpoint only after an error with exactly this text.
 */
export function asideErrorFor({ metadata }: CallContext, rejection: GrpcError): GrpcError {
  const { code, text } = statusTable.noConnection
  return metadata.get('client-api-version') === undefined ? rejection : new GrpcError(code, text)
}
