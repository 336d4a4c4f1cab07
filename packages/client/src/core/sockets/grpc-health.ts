import { healthpb } from '@etcd-ts/api'
import { type GrpcClient, GrpcError } from '@etcd-ts/grpc'
import { CHECK_OPTIONS } from './health-checks.ts'
import { type Report, reportOf } from './health.ts'

const { Check } = healthpb.HealthService

/** Sends a gRPC health check, which needs no token. @returns undefined if the connection fails */
export async function checkHealth(client: GrpcClient): Promise<Report | undefined> {
  try {
    const { status } = Check.response.decode(await client.unary(Check.path, new Uint8Array(), CHECK_OPTIONS))
    return status === healthpb.ServingStatus.NOT_SERVING ? 'notServing' : 'serving'
  } catch (error) {
    return client.connected && error instanceof GrpcError ? reportOf(error) : undefined
  }
}
