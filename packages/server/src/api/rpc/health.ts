import { healthpb } from '@etcd-ts/api'
import { Code, type Method, type StreamCall } from '@etcd-ts/grpc'
import { passesHealthChecks } from '../condition.ts'
import { statusOf, unary, unaryAsync } from './respond.ts'
import type { SelfHealingState } from '../self-healing-state.ts'

const { HealthCheckRequest, HealthCheckResponse, HealthService, ServingStatus } = healthpb

export interface HealthServiceParts {
  readonly selfHealing: Pick<SelfHealingState, 'condition' | 'onChange'>
}

/** The standard gRPC health service. It knows only the whole server (service ""). */
export function healthService({ selfHealing }: HealthServiceParts): [path: string, method: Method][] {
  const current = (): healthpb.ServingStatus =>
    passesHealthChecks(selfHealing.condition) ? ServingStatus.SERVING : ServingStatus.NOT_SERVING
  const watching = new Set<StreamCall>()
  let announced = current()
  selfHealing.onChange(() => {
    if (announced === current()) return
    announced = current()
    for (const call of watching)
      if (!call.ended) call.write(HealthCheckResponse.encode({ status: announced }))
  })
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
          if (!isWhole) return
          watching.add(call)
          call.onCancel = () => watching.delete(call)
        } catch (error) {
          watching.delete(call)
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
