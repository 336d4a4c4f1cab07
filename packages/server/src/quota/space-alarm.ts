import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import type { Logger } from '../log/index.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { Tasks } from '../raft/tasks.ts'
import type { Quota } from './quota.ts'

/** Backpressure: writes are rejected while more than this many bytes are waiting to be committed to the backend. */
export const BACKEND_PENDING_BYTES_MAX = 256 * 1024 * 1024

export interface SpaceAlarmParts {
  readonly memberId: bigint
  readonly quota: Quota
  readonly backend: Pick<Backend, 'pendingBytes'>
  readonly proposer: Pick<Proposer, 'alarm'>
  readonly tasks: Tasks
  readonly logger: Logger
}

/** Rejects writes that exceed this member's quota, and raises the cluster-wide NOSPACE alarm. */
export class SpaceAlarm {
  readonly #parts: SpaceAlarmParts
  #isBeingRaised = false

  constructor(parts: SpaceAlarmParts) {
    this.#parts = parts
    parts.quota.warnIfUnreachable(parts.logger)
  }

  /** @throws ApiError `noSpace` beyond the quota, `tooManyRequests` if the backend has fallen behind */
  checkRoom(cost: number): void {
    const { quota, backend } = this.#parts
    if (!quota.allows(cost)) {
      this.raise()
      throw new ApiError('noSpace')
    }
    if (backend.pendingBytes() > BACKEND_PENDING_BYTES_MAX) throw new ApiError('tooManyRequests')
  }

  /** Proposes the NOSPACE alarm, unless such a proposal is already in flight. */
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
