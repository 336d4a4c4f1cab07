import type { ResponseBudget } from '@etcd-ts/grpc'
import type { Barrier, Clock, Scheduler } from '@etcd-ts/platform'
import type { Activity } from '../activity/activity.ts'
import type { WatchReviews } from '../../state-machine/auth/watch-reviews.ts'
import type { HttpRequest } from '../http/messages.ts'
import type { LimitLog } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { SelfHealingState } from '../self-healing-state.ts'

export interface V2Parts {
  /** Reads and watches use the v2 store directly. Writes must go through `proposer`. */
  readonly cluster: Pick<Cluster, 'id' | 'v2'>
  readonly loop: Pick<RaftLoop, 'committedIndex' | 'term' | 'catchUp'>
  readonly proposer: Pick<Proposer, 'v2'>
  readonly watchReviews: WatchReviews
  readonly selfHealing: Pick<SelfHealingState, 'condition' | 'onChange'>
  readonly activity: Pick<Activity, 'countV2'>
  readonly responseBudget: ResponseBudget
  readonly barrier: Barrier
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly limitLog: LimitLog
}

export interface V2Access {
  readonly write: boolean
  readonly recursive: boolean
}

/** Whether the current permissions allow one request. */
export type V2Check = () => boolean | Promise<boolean>

/** Authorizes v2 requests. The result is a promise only when a password must be verified on another thread. */
export interface V2Guard {
  /** @param path the key: empty for the root, otherwise starting with a slash */
  allowsKeys(request: HttpRequest, path: string, access: V2Access): boolean | Promise<boolean>
  allowsMembers(request: HttpRequest, access: Pick<V2Access, 'write'>): boolean | Promise<boolean>
}
