import { etcdserverpb } from '@etcd-ts/api'
import type { MethodClass } from '@etcd-ts/grpc'

const { KVService, LeaseService } = etcdserverpb

/** The frequent writes. `Lock` and `Campaign` are not among them, because they wait for other calls. */
const writes: ReadonlySet<string> = new Set(
  [
    KVService.Put,
    KVService.DeleteRange,
    KVService.Txn,
    LeaseService.LeaseGrant,
    LeaseService.LeaseRevoke,
  ].map(({ path }) => path),
)

/** How the calls of a method share a member or proxy with those of other clients. */
export function classOf(path: string): MethodClass {
  if (writes.has(path)) return 'write'
  return path === LeaseService.LeaseKeepAlive.path ? 'spared' : 'other'
}
