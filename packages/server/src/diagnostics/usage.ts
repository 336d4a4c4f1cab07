import { etcdts } from '@etcd-ts/api'
import type { Method } from '@etcd-ts/grpc'
import { type HeaderSource, fullHeader } from '../rpc/header.ts'
import { unaryAsync } from '../rpc/respond.ts'

export function usageMethod(parts: HeaderSource): [path: string, method: Method] {
  return unaryAsync(etcdts.DiagnosticsService.Usage, () => ({ header: fullHeader(parts) }))
}
