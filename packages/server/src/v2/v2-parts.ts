import type { Clock, Scheduler } from '@etcd-ts/platform'
import type { HttpRequest } from '../http/messages.ts'
import type { Cluster } from '../membership/cluster.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'

/** The parts of a member behind the keys of the v2 API. */
export interface V2Parts {
  /** The API reads and watches its v2 store, but writes through the log. */
  readonly cluster: Pick<Cluster, 'id' | 'v2'>
  readonly loop: Pick<RaftLoop, 'committedIndex' | 'term' | 'catchUp'>
  readonly proposer: Pick<Proposer, 'v2'>
  readonly clock: Clock
  readonly scheduler: Scheduler
}

/** The access that a request needs. */
export interface V2Access {
  readonly write: boolean
  /** Whether it includes everything below the path. */
  readonly recursive: boolean
}

/** Decides by the credentials of a request whether it is allowed. Checking a password takes a while, on another thread. */
export interface V2Guard {
  /** @param path of the key: empty for the root, else a slash and more */
  allowsKeys(request: HttpRequest, path: string, access: V2Access): boolean | Promise<boolean>
  allowsMembers(request: HttpRequest, access: Pick<V2Access, 'write'>): boolean | Promise<boolean>
}
