import { healthpb } from '@etcd-ts/api'
import { Code, type Method, type StreamCall } from '@etcd-ts/grpc'
import type { Readiness } from './readiness.ts'
import { statusOf, unary, unaryAsync } from './respond.ts'

const { HealthCheckRequest, HealthCheckResponse, HealthService, ServingStatus } = healthpb

/** The standard gRPC health service: it knows only the whole server (service ""), which serves once it is ready. */
export function healthService(readiness: Readiness): [path: string, method: Method][] {
  const current = (): healthpb.ServingStatus =>
    readiness.isReady ? ServingStatus.SERVING : ServingStatus.NOT_SERVING
  /** The Watch calls that have been told NOT_SERVING. */
  const waiting = new Set<StreamCall>()
  readiness.onReady = () => {
    for (const call of waiting) if (!call.ended) call.write(HealthCheckResponse.encode({ status: current() }))
    waiting.clear()
  }
  const check = unary((call, bytes) => {
    if (HealthCheckRequest.decode(bytes).service === '') {
      call.respond(HealthCheckResponse.encode({ status: current() }))
    } else {
      call.fail({ code: Code.NotFound, message: 'unknown service' })
    }
  })
  const watch: Method = {
    kind: 'stream',
    handle(call) {
      call.onMessage = (bytes) => {
        try {
          const isWhole = HealthCheckRequest.decode(bytes).service === ''
          const status = isWhole ? current() : ServingStatus.SERVICE_UNKNOWN
          call.write(HealthCheckResponse.encode({ status }))
          if (status !== ServingStatus.NOT_SERVING) return
          waiting.add(call)
          call.onCancel = () => waiting.delete(call)
        } catch (error) {
          call.end(statusOf(error))
        }
      }
    },
  }
  return [
    [HealthService.Check.path, check],
    [HealthService.Watch.path, watch],
    unaryAsync(HealthService.List, () => ({ statuses: new Map([['', { status: current() }]]) })),
  ]
}
