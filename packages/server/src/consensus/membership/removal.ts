import { hexId } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { Tasks } from '../raft/tasks.ts'

/** A removed member keeps running for this long, so that it can still tell its peers that the removal is committed. */
const LINGER_MS = 1000

export interface RemovalParts {
  readonly memberId: bigint
  readonly clock: Clock
  readonly logger: Logger
  readonly tasks: Pick<Tasks, 'signal' | 'isStopped' | 'track'>
  /** The member must be stopped permanently. */
  removed(): void
}

export class Removal {
  readonly #parts: RemovalParts
  #isOver = false

  constructor(parts: RemovalParts) {
    this.#parts = parts
  }

  applied(): void {
    const { clock, tasks } = this.#parts
    tasks.track(clock.sleep(LINGER_MS, tasks.signal).then(() => this.#end({})))
  }

  /** Called when a peer rejects this member as removed. The entry that removed it may never arrive. */
  reportedBy(byId?: bigint): void {
    this.#end(byId === undefined ? {} : { 'remote-peer-id': hexId(byId) })
  }

  #end(fields: Readonly<Record<string, string>>): void {
    const { memberId, logger, tasks } = this.#parts
    if (this.#isOver || tasks.isStopped) return
    this.#isOver = true
    logger.error('the member has been permanently removed from the cluster', {
      'local-member-id': hexId(memberId),
      ...fields,
    })
    this.#parts.removed()
  }
}
