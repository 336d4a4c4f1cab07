import type { Clock } from '@etcd-ts/platform'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import type { V2Admission } from './v2-admission.ts'
import { wallNs } from './wall-time.ts'

const INTERVAL_MS = 500

export interface V2ExpiryParts {
  readonly cluster: Pick<Cluster, 'v2'>
  readonly loop: Pick<RaftLoop, 'isLeader'>
  readonly v2Admission: Pick<V2Admission, 'v2'>
  readonly clock: Clock
  readonly tasks: Tasks
}

/**
 * Drives the expiry of v2 keys. The leader proposes its current time in a SYNC entry, so every member expires the
 * same keys at the same log position. Nothing is proposed while no key has a TTL.
 */
export class V2Expiry {
  readonly #parts: V2ExpiryParts
  #isProposing = false

  constructor(parts: V2ExpiryParts) {
    this.#parts = parts
  }

  start(): void {
    this.#parts.tasks.every(INTERVAL_MS, () => this.#proposeSync())
  }

  #proposeSync(): void {
    const { cluster, loop, v2Admission, clock } = this.#parts
    if (this.#isProposing || !cluster.v2.hasTtlNodes || !loop.isLeader) return
    this.#isProposing = true
    const done = (): void => {
      this.#isProposing = false
    }
    // A failed proposal needs no handling: the next tick proposes again.
    v2Admission.v2({ Method: 'SYNC', Time: wallNs(clock) }).then(done, done)
  }
}
