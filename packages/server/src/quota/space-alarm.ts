import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import type { Logger } from '../log/index.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { Tasks } from '../raft/tasks.ts'
import type { Quota } from './quota.ts'

/** Bytes that may wait to be written to the backend: above it writes are refused until the disk has caught up. */
export const BACKEND_PENDING_BYTES_MAX = 256 * 1024 * 1024

export interface SpaceAlarmParts {
  readonly memberId: bigint
  readonly quota: Quota
  readonly backend: Pick<Backend, 'pendingBytes'>
  readonly proposer: Pick<Proposer, 'alarm'>
  readonly tasks: Tasks
  readonly logger: Logger
}

/** Refuses writes that this member has no room for, and raises the alarm that stops them in the whole cluster. */
export class SpaceAlarm {
  readonly #parts: SpaceAlarmParts
  #isBeingRaised = false

  constructor(parts: SpaceAlarmParts) {
    this.#parts = parts
    parts.quota.warnIfUnreachable(parts.logger)
  }

  /** @throws ApiError `noSpace` when a write of that cost exceeds the quota, `tooManyRequests` when the disk is behind */
  checkRoom(cost: number): void {
    const { quota, backend } = this.#parts
    if (!quota.allows(cost)) {
      this.raise()
      throw new ApiError('noSpace')
    }
    if (backend.pendingBytes() > BACKEND_PENDING_BYTES_MAX) throw new ApiError('tooManyRequests')
  }

  /** Raises the NOSPACE alarm by way of the log, unless that is under way. */
  raise(): void {
    if (this.#isBeingRaised) return
    this.#isBeingRaised = true
    const { memberId, proposer, quota, tasks, logger } = this.#parts
    quota.warnIfUnreachable(logger)
    const request = etcdserverpb.AlarmRequest.create({
      action: etcdserverpb.AlarmAction.ACTIVATE,
      memberID: memberId,
      alarm: etcdserverpb.AlarmType.NOSPACE,
    })
    tasks.track(
      proposer
        .alarm(request)
        .catch((error: unknown) =>
          logger.warn('failed to raise alarm', { alarm: 'NOSPACE', error: String(error) }),
        )
        .then(() => {
          this.#isBeingRaised = false
        }),
    )
  }
}
