import { etcdts } from '@etcd-ts/api'
import type { Method } from '@etcd-ts/grpc'
import { type HeaderSource, fullHeader } from '../rpc/header.ts'
import { unaryAsync } from '../rpc/respond.ts'

export function activityMethod(parts: HeaderSource): [path: string, method: Method] {
  return unaryAsync(etcdts.DiagnosticsService.Activity, () => ({ header: fullHeader(parts) }))
}
