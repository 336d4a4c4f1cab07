/** Which calls leave a member that reports NOT_SERVING. It still completes its calls if it recovers, so writes stay. */
import { etcdserverpb } from '@etcd-ts/api'
import { Code, type Status } from '@etcd-ts/grpc/call'

const { AuthService, ClusterService, KVService, LeaseService } = etcdserverpb

/** Ends a call that has chosen to leave. It is no failure. */
export const MOVED: Status = { code: Code.Unavailable, message: 'moved off a member that is not serving' }

/** The `onNotServing` of a call that needs no preparation. */
export const leaveNow = (leave: () => void): void => leave()

const READS: ReadonlySet<string> = new Set(
  [
    KVService.Range,
    LeaseService.LeaseTimeToLive,
    LeaseService.LeaseLeases,
    ClusterService.MemberList,
    AuthService.AuthStatus,
    AuthService.UserGet,
    AuthService.UserList,
    AuthService.RoleGet,
    AuthService.RoleList,
  ].map(({ path }) => path),
)

/** Stricter than being repeatable: a repeated grant can leave a second lease behind, and a repeated revocation fails. */
export function isRead(path: string, request: unknown): boolean {
  return path === KVService.Txn.path ? onlyReads(request as etcdserverpb.TxnRequestInit) : READS.has(path)
}

function onlyReads({ success, failure }: etcdserverpb.TxnRequestInit): boolean {
  return [...(success ?? []), ...(failure ?? [])].every(({ request }) =>
    request?.case === 'requestTxn' ? onlyReads(request.value) : request?.case === 'requestRange',
  )
}
