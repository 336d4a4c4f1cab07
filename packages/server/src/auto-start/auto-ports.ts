import type { GrpcClient } from '@etcd-ts/grpc'
import type { MemberPorts, PhasePorts } from '../member/member-ports.ts'

export type Connection = Pick<GrpcClient, 'unary' | 'close'>

export interface AutoPorts extends MemberPorts, PhasePorts {
  /** Opens a gRPC connection to another member, with this member's certificate for that kind of URL. */
  connect(url: string, kind: 'peer' | 'client'): Connection
}
