import type { IncomingMessage, ServerResponse } from 'node:http'
import type { GrpcClient } from '@etcd-ts/grpc'
import type { MemberPorts } from '../member/member-ports.ts'

export type Connection = Pick<GrpcClient, 'unary' | 'close'>

/** What answers on the URLs of a member that is not open yet. */
export interface WaitingMember {
  handlePeerRequest(request: IncomingMessage, response: ServerResponse): boolean
}

export interface AutoPorts extends MemberPorts {
  /** Serves the member's URLs until the result is called. */
  serveWaiting(member: WaitingMember): () => void
  /** Opens a gRPC connection to another member, with this member's certificate for that kind of URL. */
  connect(url: string, kind: 'peer' | 'client'): Connection
}
