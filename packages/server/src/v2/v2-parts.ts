import type { Clock, Scheduler } from '@etcd-ts/platform'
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
